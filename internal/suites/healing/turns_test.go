package healing

import (
	"io"
	"iter"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
)

type coinNode = node.Node[coin.State, coin.Transfer]

func TestFalseSnapshotCostsOneTurn(t *testing.T) {
	long.SkipUnlessWide(t)
	for name, test := range map[string]struct {
		liar       int
		onlyPublic bool
		within     time.Duration
	}{
		"public peer":       {liar: joiner, within: 15 * time.Second},
		"validator":         {liar: 1, within: 75 * time.Second},
		"only public peers": {liar: joiner, onlyPublic: true, within: 75 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			simulateNamed(t, "raft", func(c *cluster) {
				l := withLiars(c)
				c.adjust = func(i int, cfg *config) {
					if i == test.liar {
						l.offerHugeState(i, cfg)
					}
				}
				late := c.addPublic(0, 1, 2, 3)
				c.At[joiner].Dial = []int{0, late}
				if test.onlyPublic {
					c.At[late].Dial = nil
					c.Start(c.addPublic(0, late))
				}
				c.Start(0, 1, 2, 3, joiner)
				c.Reach(24, 0, test.liar)
				c.Part(late, test.liar) // so that the liar has the first turn
				c.Start(late)
				c.condition(late, health.Syncing, "of 1073741824 bytes")
				c.Heal()
				c.Timeout = test.within
				c.Reach(1, late)
				c.requireSynced(late)
			})
		})
	}
}

func TestJoinOutlastsAFalseSnapshot(t *testing.T) {
	simulateNamed(t, "raft", func(c *cluster) {
		l := withLiars(c)
		c.adjust = func(i int, cfg *config) {
			if i == 0 {
				l.offerHugeState(i, cfg)
			}
		}
		c.Start(0, 1, 2)
		c.Reach(12, 0)
		c.At[joiner].Join = true
		c.Start(joiner)
		c.Timeout = 75 * time.Second
		c.requireSynced(joiner)
	})
}

// Only node 0 can send a state, and the others wait for their turns in vain.
func TestTransferOfTenMinutesFinishes(t *testing.T) {
	long.SkipUnlessWide(t)
	const count = 100 // parts, at six seconds each
	for _, join := range []bool{false, true} {
		simulateNamed(t, "raft", func(c *cluster) {
			c.Genesis.SlotLength = 5 * time.Second
			c.adjust = func(i int, cfg *config) {
				encode, decode := cfg.Encode, cfg.Decode
				cfg.Encode = func(s coin.State) iter.Seq[[]byte] {
					return func(yield func([]byte) bool) {
						if yield(make([]byte, count*partBytes)) {
							encode(s)(yield)
						}
					}
				}
				cfg.Decode = func(r io.Reader, after chain.Block) (coin.State, error) {
					_, _ = io.CopyN(io.Discard, r, count*partBytes) // decode fails too
					return decode(r, after)
				}
				if i == 1 || i == 2 {
					cfg.Encode, cfg.Decode = nil, nil
				}
			}
			c.Start(0, 1, 2)
			c.Reach(24, 0)
			c.Must(c.Net.Throttle(c.Ctx, nodetest.ID(0), partBytes/6))
			c.At[joiner].Join = join
			began := env.Now(c.Ctx)
			c.Start(joiner)
			c.Timeout = 12 * time.Minute
			c.Reach(1, joiner)
			c.Greater(env.Since(c.Ctx, began), 10*time.Minute)
			c.Unblamed(joiner)
		})
	}
}

func TestClaimsOfPruningStopNoProducer(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, name := range []string{"public peers", "one validator", "no other producer", "one validator's header"} {
		t.Run(name, func(t *testing.T) {
			simulateNamed(t, "leaderschedule", func(c *cluster) {
				l := withLiars(c)
				c.Topology(func(_, to int) bool { return to == joiner })
				c.Start(0, 1, 2, joiner)
				c.Reach(4, 0, 1, 2, joiner)
				c.adjust = l.claimPruned
				if name == "one validator's header" {
					c.adjust = nil
					c.At[3].Dial = nil
					c.Start(3)
					c.adjust = func(i int, cfg *config) {
						l.claimPruned(i, cfg)
						l.showTipOf(3, cfg)
					}
				}
				if name == "one validator" {
					c.At[3].Dial = []int{0, joiner}
					c.Start(3)
				} else {
					c.Start(c.addPublic(0), c.addPublic(0))
				}
				if name == "no other producer" || name == "one validator's header" {
					c.Crash(1, 2)
					c.Timeout = 12 * time.Second
					c.await("a condition", func() bool { return nodetest.Query(c, c.health[0].Ready) != nil })
					c.Sleep(70 * time.Second)
				}
				c.Sleep(5 * time.Second)
				before := nodetest.Query(c, c.Node(0).Forged)
				c.Sleep(20 * time.Second)
				c.EqualValues(5, nodetest.Query(c, c.Node(0).Forged)-before)
				c.NoError(nodetest.Query(c, c.health[0].Ready))
			})
		})
	}
}

func TestTrueClaimOfAPublicPeerDoesNotLapse(t *testing.T) {
	simulateNamed(t, "leaderschedule", func(c *cluster) {
		c.adjust = func(_ int, cfg *config) { cfg.CatchUp.Manual = true }
		c.Topology(func(from, _ int) bool { return from == joiner })
		c.Start(c.All()...)
		c.Reach(4, victim)
		c.strand()
		c.Start(victim)
		c.condition(victim, health.Pruned, "automatic state sync is off")
		tip := c.Tip(victim)
		c.Sleep(90 * time.Second)
		c.Equal(tip, c.Tip(victim))
	})
}

func TestPlacesOfReaders(t *testing.T) {
	simulateNamed(t, "raft", func(c *cluster) {
		networks := map[int]node.Network{}
		passes := 0
		c.adjust = func(i int, cfg *config) {
			pad(cfg, 0)
			networks[i] = cfg.Network
			encode := cfg.Encode
			cfg.Encode = func(s coin.State) iter.Seq[[]byte] {
				return func(yield func([]byte) bool) {
					passes++
					encode(s)(yield)
				}
			}
		}
		guests := []int{c.addPublic(0), c.addPublic(0), c.addPublic(0), c.addPublic(0)}
		c.Start(c.All()...)
		c.Reach(12, 0)
		c.Crash(2, 3) // so that the snapshots stay
		c.Sleep(2 * time.Second)
		var heights []uint64
		for n := c.Height(0); n > 0; n-- {
			if s, err := c.Node(0).Chain().OpenSnapshotAt(c.Ctx, n); err == nil {
				heights = append(heights, uint64(n))
				c.NoError(s.State.(io.Closer).Close())
			}
		}
		c.Greater(len(heights), 1)
		ask := func(from int, height, number uint64) partAnswer {
			asker := c.askParts(networks[from])
			a, err := asker.Ask(partQuestion{Height: height, Number: number})
			c.NoError(err)
			c.NoError(asker.Close())
			c.Sleep(100 * time.Millisecond)
			return a
		}
		for _, height := range heights {
			c.False(ask(joiner, height, 1000).Found)
		}
		c.Equal(len(heights), passes, "each state is measured once")

		c.True(ask(joiner, heights[0], 11).Found)
		c.True(ask(joiner, heights[0], 11).Busy, "it has skipped most of the state")
		c.Sleep(10 * time.Second)

		for _, i := range guests {
			asker := c.askParts(networks[i])
			defer func() { _ = asker.Close() }() // one has been reset
			a, err := asker.Ask(partQuestion{Height: heights[0]})
			c.True(a.Found, err)
		}
		c.True(ask(joiner, heights[0], 0).Busy)
		c.True(ask(1, heights[0], 0).Found, "a validator has other places")
		c.Sleep(10 * time.Second)
		c.True(ask(joiner, heights[0], 0).Found, "an idle reader gives way")
	})
}

func TestStoredEncodingComesFromSeveralPeers(t *testing.T) {
	simulateNamed(t, "raft", func(c *cluster) {
		c.Genesis.Ledger = nil
		c.withLargeState(-1, 0, 1, 2)
		c.Start(joiner)
		c.condition(joiner, health.Syncing, "from 3 peers")
		c.Timeout = 3 * time.Second // too little for a second attempt
		c.requireSynced(joiner)
	})
}
