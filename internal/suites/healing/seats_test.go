package healing

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
)

type (
	progressQuestion struct {
		_     struct{} `cbor:",toarray"`
		Final uint64
	}
	progressAnswer struct {
		_                     struct{} `cbor:",toarray"`
		Tip, Progress, Shared uint64
		Hash                  chain.Hash
	}
)

var (
	farAhead    = progressAnswer{Tip: 1e9, Progress: 1e9}
	anotherFork = progressAnswer{Tip: 1, Progress: 1, Shared: 1, Hash: chain.Hash{1}}
)

// reportProgress makes some nodes give a fixed answer when they are asked how far their chain is.
func (l *liars) reportProgress(a progressAnswer, who ...int) {
	kind := request.Kind[progressQuestion, progressAnswer]{Name: "progress", Version: 1, QuestionBytes: 16, AnswerBytes: 96, Within: time.Minute}
	l.adjust = func(i int, cfg *config) {
		cfg.Retain = 0 // so that block 1 can be compared
		if !slices.Contains(who, i) {
			return
		}
		l.answer(cfg, "progress", func(ctx context.Context, conn p2p.Conn) error {
			return kind.Serve(ctx, conn, func(context.Context, progressQuestion) (progressAnswer, error) { return a, nil })
		})
	}
}

// addSeats adds validators of the genesis that nobody dials. The first four have a weight of 1000 each.
func (c *cluster) addSeats(count int, weight uint64, dial ...int) (added []int) {
	if c.Genesis.Weights == nil {
		c.Genesis.Weights = slices.Repeat([]uint64{1000}, len(c.Genesis.Keys))
	}
	for range count {
		i := c.addPublic(dial...)
		c.At[i].Key = nodetest.Key(i)
		key := c.At[i].Key.Public()
		c.Genesis.Keys = append(c.Genesis.Keys, key[:])
		c.Genesis.Weights = append(c.Genesis.Weights, weight)
		added = append(added, i)
	}
	c.fund(nodetest.Funds(len(c.At), 10_000), 5)
	return added
}

// staysReady checks a node during several surveys.
func (c *cluster) staysReady(i int) {
	c.Reach(1, i)
	c.await("readiness", func() bool { return nodetest.Query(c, c.health[i].Ready) == nil })
	for range 25 {
		c.Sleep(time.Second)
		c.NoError(nodetest.Query(c, c.health[i].Ready))
	}
}

func (c *cluster) reported(i int, kind health.Kind) health.Condition {
	all := nodetest.Query(c, c.health[i].Conditions)
	if at := slices.IndexFunc(all, func(found health.Condition) bool { return found.Kind == kind }); at >= 0 {
		return all[at]
	}
	return health.Condition{}
}

func TestLightSeatsMakeNobodyUnready(t *testing.T) {
	long.SkipUnlessWide(t)
	for name, lie := range map[string]progressAnswer{"far ahead": farAhead, "another fork": anotherFork} {
		t.Run(name, func(t *testing.T) {
			simulateNamed(t, "tendermint", func(c *cluster) {
				l := withLiars(c)
				seats := c.addSeats(2, 1, joiner)
				l.reportProgress(lie, seats...)
				c.At[joiner].Dial = []int{0}
				c.Start(append(seats, 0, 1, 2, 3, joiner)...)
				c.staysReady(joiner)
				c.Zero(c.reported(joiner, health.Forked))
			})
		})
	}
}

// One validator has too little weight for a quorum, so even the smallest are heavy.
func TestManySmallValidatorsDoNotOutvoteAConfiguredPeer(t *testing.T) {
	long.SkipUnlessWide(t)
	simulateNamed(t, "tendermint", func(c *cluster) {
		l := withLiars(c)
		c.Genesis.Weights = []uint64{90, 10, 10, 10}
		seats := c.addSeats(2, 10, joiner)
		l.reportProgress(farAhead, seats...)
		c.At[joiner].Dial = []int{1}
		c.Start(append(seats, 0, 1, 2, 3, joiner)...)
		c.staysReady(joiner)
	})
}

func TestAFormerValidatorIsNotBelieved(t *testing.T) {
	long.SkipUnlessWide(t)
	simulateNamed(t, "tendermint", func(c *cluster) {
		l := withLiars(c)
		seats := c.addSeats(2, 1000, 0, joiner)
		c.At[joiner].Dial = []int{0}
		c.Start(append(seats, 0, 1, 2, 3, joiner)...)
		c.Reach(1, 0)
		for _, i := range seats {
			c.Include(0, coin.Sign(c.At[i].Key, c.Genesis.Hash(), coin.Transfer{Kind: coin.Unbond, Amount: 1000 * 1000, Fee: coin.FeeMin}).Bytes())
		}
		c.await("the withdrawals", func() bool { return len(nodetest.Query(c, c.Node(joiner).Epoch).Validators) == 4 })
		c.Crash(seats...)
		l.reportProgress(farAhead, seats...)
		c.Start(seats...)
		c.staysReady(joiner)
	})
}

func TestOneValidatorsWordOfAForkOnlyWarns(t *testing.T) {
	simulateNamed(t, "tendermint", func(c *cluster) {
		withLiars(c).reportProgress(anotherFork, 3)
		relay := c.addPublic(0, joiner)
		c.At[joiner].Dial = nil
		c.At[3].Dial = []int{0, 1, 2, joiner}
		c.Start(0, 1, 2, 3, joiner, relay)
		c.staysReady(joiner)
		fork := c.reported(joiner, health.Forked)
		c.True(fork.Warning)
		c.NotContains(fork.Remedy, "restore")
	})
}

func TestLightSeatsHoldUpNoReturn(t *testing.T) {
	simulateNamed(t, "tendermint", func(c *cluster) {
		l := withLiars(c)
		seats := c.addSeats(3, 1, 0, victim)
		c.adjust = func(i int, cfg *config) {
			if slices.Contains(seats, i) {
				l.claimPruned(0, cfg)
				l.offerHugeState(0, cfg)
			}
		}
		c.Start(0, 1, 2, victim)
		c.Reach(4, victim)
		c.strand()
		c.Start(seats...)
		c.Part(append(seats, victim)...) // so that one of them has the first turn
		c.Start(victim)
		c.condition(victim, health.Syncing, "of 1073741824 bytes")
		c.Heal()
		c.Timeout = 15 * time.Second
		c.Reach(c.Height(0), victim)
	})
}

func TestLightSeatsStrandNoProducer(t *testing.T) {
	simulateNamed(t, "leaderschedule", func(c *cluster) {
		l := withLiars(c)
		c.Topology(func(_, to int) bool { return to == joiner })
		seats := c.addSeats(2, 1, 0)
		c.Start(0, 1, 2, 3, joiner)
		c.Reach(4, 0, 1, 2, 3, joiner)
		c.adjust = l.claimPruned
		c.Start(seats...)
		c.Sleep(6 * time.Second)
		before := nodetest.Query(c, c.Node(0).Forged)
		c.Sleep(24 * time.Second)
		c.EqualValues(4, nodetest.Query(c, c.Node(0).Forged)-before)
	})
}

// The heavy validators cap their upload at almost nothing, and have not configured the light one.
func TestAQuorumThatNeedsALightValidatorGoesOn(t *testing.T) {
	for _, protocol := range []string{"tendermint", "jolteon", "mysticeti"} {
		if !long.Runs(protocol, "tendermint") {
			continue
		}
		t.Run(protocol, func(t *testing.T) {
			simulateNamed(t, protocol, func(c *cluster) {
				c.Genesis.Weights = []uint64{30, 30, 30, 10}
				c.Topology(func(_, to int) bool { return to < 3 })
				c.adjust = func(_ int, cfg *config) { cfg.Account.PublicUploadBytesPerSecond = 1000 }
				c.Start(0, 1, 2, 3)
				c.Reach(3, 0, 1, 2, 3)
				c.Crash(2)
				c.Timeout = time.Minute
				c.Agree(c.Height(0)+12, 0, 1, 3)

				c.Crash(1)
				c.Sleep(20 * time.Second)
				key := nodetest.Key(3).Public()
				status := c.Status(0)
				for _, i := range status.Missing {
					c.NotEqual(key[:], []byte(status.Members[i].ID), "a running validator is named as missing")
				}
				c.NotEmpty(status.Missing)
			})
		})
	}
}

// After a long halt, a validator signs only once another clock confirms its own.
func TestALightSeatsClockDoesNotReplaceThoseOfSentries(t *testing.T) {
	simulateNamed(t, "tendermint", func(c *cluster) {
		c.Topology(func(_, to int) bool { return to == joiner })
		seat := c.addSeats(1, 1, 0, 1, 2, 3)[0]
		c.Start(0, 1, 2, 3, joiner)
		c.Reach(2, 0, 1, 2, 3)
		c.Crash(0, 1, 2, 3, joiner)
		c.Sleep(time.Hour)
		c.At[seat].StepClock(-time.Hour / 2)
		c.Start(0, 1, 2, 3, seat)
		c.Sleep(5 * time.Second)
		c.Start(joiner)
		c.Timeout = time.Minute
		c.Reach(6, 0)
	})
}

// Two of seven outvote the full node's only configured peer.
func TestValidatorsBelowAThirdOnlyWarnOfAFork(t *testing.T) {
	simulateNamed(t, "tendermint", func(c *cluster) {
		l := withLiars(c)
		seats := c.addSeats(3, 1000, 0, joiner)
		l.reportProgress(anotherFork, seats[:2]...)
		c.At[joiner].Dial = []int{0}
		c.Start(0, 1, 2, 3, joiner, seats[0], seats[1])
		fork := c.condition(joiner, health.Forked, "2 of 3 peers")
		c.True(fork.Warning)
		c.NotContains(fork.Remedy, "restore")
	})
}

func TestAValidatorWithOnlyLightPeersWarnsOfTheirFork(t *testing.T) {
	simulateNamed(t, "tendermint", func(c *cluster) {
		c.Genesis.Weights = []uint64{90, 10, 10, 10}
		withLiars(c).reportProgress(anotherFork, 1, 2)
		c.At[0].Dial = nil
		c.Start(0, 1, 2)
		c.True(c.condition(0, health.Forked, "2 of 2 peers").Warning)
		c.Crash(1, 2)
		c.await("the end of the warning", func() bool { return c.reported(0, health.Forked).Kind == "" })
	})
}
