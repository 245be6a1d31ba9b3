package nodes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

// special is the amount of the transfers that a picky ledger refuses.
const special = 13

var errPicky = errors.New("not with this ledger")

// picky refuses blocks with a special transfer, or with more than two transfers.
type picky struct {
	coin.Ledger
	old bool // it cannot even parse a special transfer
}

func (l picky) Parse(raw []byte) (coin.Transfer, error) {
	x, err := l.Ledger.Parse(raw)
	if l.old && x.Amount == special {
		return x, errPicky
	}
	return x, err
}

func (l picky) Apply(s coin.State, b chain.Block) (coin.State, error) {
	raws, _ := l.Transactions(b)
	for i, raw := range raws {
		if x, _ := coin.ParseTransfer(raw); x.Amount == special || i >= 2 {
			return s, errPicky
		}
	}
	return l.Ledger.Apply(s, b)
}

// bloated makes a body beyond the limit of a block out of any two transfers.
type bloated struct{ coin.Ledger }

func (l bloated) Body(s coin.State, slot chain.Slot, xs []coin.Transfer) []byte {
	if len(xs) > 1 {
		return make([]byte, chain.BodyBytesMax+1)
	}
	return l.Ledger.Body(s, slot, xs)
}

// seeded is a picky ledger that needs the leader's signature in every block.
type seeded struct{ picky }

func (l seeded) Apply(s coin.State, b chain.Block) (coin.State, error) {
	if len(b.Header.Proof()) != sign.SignatureBytes {
		return s, errors.New("no seed")
	}
	return l.picky.Apply(s, b)
}

func TestTrialBlocksHaveAProofOfTheUsualLength(t *testing.T) {
	simulate(t, 1, roundRobin, func(c *cluster) {
		c.BeforeStart = func(_ int, cfg *core.Config) { cfg.Ledger = seeded{picky{Ledger: cfg.Ledger.(coin.Ledger)}} }
		c.Start(0)
		c.converge(5*time.Second, 1, 0)
		c.becomes(5*time.Second, 0, c.submit(0, 0, 0, special), mempool.Refused)
	})
}

func everyProtocol(t *testing.T, n int, body func(c *cluster)) {
	for name, agree := range protocols {
		if long.Runs(name, "tendermint", "raft") {
			t.Run(name, func(t *testing.T) { simulate(t, n, agree, body) })
		}
	}
}

func TestOnlyWhatApplyRefusesAloneIsRejected(t *testing.T) {
	everyProtocol(t, 3, func(c *cluster) {
		c.BeforeStart = func(_ int, cfg *core.Config) { cfg.Ledger = picky{Ledger: cfg.Ledger.(coin.Ledger)} }
		c.Start(c.All()...)
		c.converge(15*time.Second, 1, c.All()...)
		bad := []chain.Hash{c.submit(0, 0, 0, special)}
		good := []chain.Hash{c.submit(1, 1, 0, 1)}
		bad = append(bad, c.submit(1, 1, 1, special))
		for nonce := range uint64(5) {
			good = append(good, c.submit(2, 2, nonce, 1))
		}
		for _, id := range good {
			c.becomes(15*time.Second, 0, id, mempool.Included)
		}
		for i, id := range bad {
			c.becomes(25*time.Second, i, id, mempool.Refused)
			c.Sleep(2 * time.Second) // new tips do not bring it back
			c.ErrorIs(nodetest.Query(c, func(tx *stm.Tx) error { return c.Running(tx, i).Pool().Status(tx, id).Err }), errPicky)
			c.ErrorIs(c.At[i].Warned(node.OwnBlockRefused), errPicky)
		}
		c.becomes(30*time.Second, 2, c.submit(0, 0, 0, 1), mempool.Included)

		c.Crash(c.All()...)
		c.BeforeStart = nil
		c.Start(c.All()...)
		c.becomes(30*time.Second, 1, bad[1], mempool.Included)
	})
}

func TestOversizeBodyEndsNoNode(t *testing.T) {
	everyProtocol(t, 1, func(c *cluster) {
		c.BeforeStart = func(_ int, cfg *core.Config) { cfg.Ledger = bloated{cfg.Ledger.(coin.Ledger)} }
		c.Start(0)
		c.converge(15*time.Second, 1, 0)
		c.submit(0, 0, 0, 1)
		c.becomes(10*time.Second, 0, c.submit(0, 0, 1, 1), mempool.Included)
	})
}

// oldLedgers gives these nodes a ledger that does not know special transfers.
func (c *cluster) oldLedgers(who ...int) {
	c.BeforeStart = func(i int, cfg *core.Config) {
		if slices.Contains(who, i) {
			cfg.Ledger = picky{cfg.Ledger.(coin.Ledger), true}
		}
	}
}

func TestNewerLedgerIsNotBanned(t *testing.T) {
	everyProtocol(t, 2, func(c *cluster) {
		c.oldLedgers(1)
		c.Start(0, 1)
		c.converge(15*time.Second, 1, 0, 1)
		old := c.Node(1)
		c.At[1].MayFail = true // a Raft member stops at a block that its ledger refuses
		id := c.submit(0, 0, 0, special)
		c.Sleep(15 * time.Second)
		c.ErrorIs(c.At[1].Warned(node.Disagreed), errPicky)
		c.Greater(nodetest.Query(c, old.Known)[0].Score, float64(peers.BannedAt))
		c.Crash(1)
		c.oldLedgers()
		c.Start(1)
		c.becomes(2*time.Minute, 1, id, mempool.Included)
	})
}

func (c *cluster) raftLeader() int {
	return slices.IndexFunc(c.All(), func(i int) bool { return nodetest.Query(c, c.Node(i).Forged) > 0 })
}

// If the followers skipped the block, they would decide another in its place without the leader.
func TestRaftMemberStopsAtABlockThatItsLedgerRefuses(t *testing.T) {
	simulate(t, 3, func(c hosted.Config) (*node.Engine, error) {
		c.Recent = 1 // a restart replays no marker
		return raftEngine(c)
	}, func(c *cluster) {
		ledgers := make([]struct {
			node.Ledger[coin.State, coin.Transfer]
		}, 3)
		c.BeforeStart = func(i int, cfg *core.Config) {
			ledgers[i].Ledger, cfg.Ledger = cfg.Ledger, &ledgers[i]
			e := cfg.Engine // as in a release whose leader commits blocks without a review
			e.Sessions = slices.DeleteFunc(e.Sessions, func(s node.Session) bool { return s.Protocol.Name == "review" })
		}
		c.Start(c.All()...)
		c.converge(15*time.Second, 2, c.All()...)
		leader := c.raftLeader()
		followers := c.Except(leader)
		for _, i := range followers {
			ledgers[i].Ledger = picky{ledgers[i].Ledger.(coin.Ledger), true}
		}
		id := c.submit(leader, 0, 0, special)
		c.becomes(5*time.Second, leader, id, mempool.Included)
		c.Sleep(300 * time.Millisecond)
		c.Crash(leader)
		for _, i := range followers {
			c.ErrorIs(c.Ended(i), node.ErrDiverged)
		}
		c.Crash(followers...)
		c.oldLedgers(followers...)
		c.Start(followers...)
		for _, i := range followers {
			c.At[i].MayFail = true
		}
		c.Within(time.Minute, "one stops again", func(tx *stm.Tx) bool {
			return slices.ContainsFunc(followers, func(i int) bool { return errors.Is(c.At[i].Err(tx), node.ErrDiverged) })
		})
		c.Crash(followers...)
		c.oldLedgers()
		c.Start(c.All()...)
		c.becomes(30*time.Second, followers[0], id, mempool.Included)
		c.converge(30*time.Second, 6, c.All()...)
	})
}

func (c *cluster) setClock(i int, skew time.Duration) {
	c.At[i].Node = simnode.New(c.Ctx, fmt.Sprint(nameOf(i), " ", skew), simnode.Clock{Skew: skew})
}

func TestWrongClockIsNoViolation(t *testing.T) {
	for _, skew := range []time.Duration{5 * time.Second, -5 * time.Second, time.Hour} {
		t.Run(skew.String(), func(t *testing.T) {
			simulate(t, 3, roundRobin, func(c *cluster) {
				c.Sleep(10 * time.Second) // no clock is before the genesis
				c.setClock(2, skew)
				c.Start(c.All()...)
				c.Sleep(20 * time.Second)
				c.ErrorContains(errors.Join(c.At[0].Warned(node.Disagreed), c.At[2].Warned(node.Disagreed)), "clock")
				for i := range 3 {
					c.Unblamed(i)
					c.LessOrEqual(len(c.At[i].Warnings()), 1+i/2) // node 2 also measures its own error
				}
				c.Crash(2)
				c.setClock(2, 0)
				c.Start(2)
				c.converge(30*time.Second, c.Height(0)+3, c.All()...)
			})
		})
	}
}

func TestRaftGoesOnAfterALeaderWithAFastClock(t *testing.T) {
	simulate(t, 1, raftEngine, func(c *cluster) {
		c.setClock(0, time.Hour)
		c.Start(0)
		c.converge(15*time.Second, 2, 0)
		c.Crash(0)
		c.setClock(0, 0)
		c.Start(0)
		c.converge(15*time.Second, 5, 0)
	})
}

func TestDeepForkWarnsAndCatchingUpDoesNot(t *testing.T) {
	simulate(t, 4, roundRobin, func(c *cluster) {
		c.At[3].Key = sign.PrivateKey{}
		c.BeforeStart = func(_ int, cfg *core.Config) { cfg.K = 3 }
		c.Start(0, 1, 2)
		c.Sleep(15 * time.Second)
		c.Start(3)
		c.converge(10*time.Second, c.Height(0)+4, c.All()...)
		c.unwarned()

		c.Part(2)
		c.Sleep(20 * time.Second)
		c.Heal()
		c.Sleep(20 * time.Second)
		c.ErrorContains(c.At[2].Warned(node.DeepFork), "fork deeper than K = 3")
		c.Len(c.At[2].Warnings(), 1)
	})
}

// Node 2 reaches the only block maker through node 1, which has to sync from the genesis and refuses the transactions meanwhile.
func TestTransactionPassesARelayThatRefusedIt(t *testing.T) {
	simulate(t, 3, roundRobin, func(c *cluster) {
		c.Topology(func(i, _ int) bool { return i == 1 })
		c.At[1].Key, c.At[2].Key = sign.PrivateKey{}, sign.PrivateKey{}
		c.Start(c.All()...)
		c.converge(15*time.Second, 1, c.All()...)
		c.becomes(10*time.Second, 2, c.submit(2, 0, 0, 1), mempool.Included)
		c.Crash(1)
		c.Wipe(1)
		var last chain.Hash
		for nonce := range uint64(100) { // more than one window
			last = c.submit(2, 0, 1+nonce, 1)
		}
		c.Start(1)
		c.becomes(8*time.Second, 2, last, mempool.Included) // before node 2 would repeat them
	})
}

// muted is a network whose accepted streams lose what is written to them while *on is set.
type muted struct {
	node.Network
	on *bool
}

type mutedStream struct {
	p2p.Stream
	on *bool
}

func (m muted) Accept(ctx context.Context) (p2p.Incoming, error) {
	in, err := m.Network.Accept(ctx)
	in.Stream = mutedStream{in.Stream, m.on}
	return in, err
}

func (s mutedStream) Write(p []byte) (int, error) {
	if *s.on {
		return len(p), nil
	}
	return s.Stream.Write(p)
}

func TestSilentMemberIsBackAtOnce(t *testing.T) {
	everyProtocol(t, 2, func(c *cluster) {
		silent := false
		c.Topology(func(i, _ int) bool { return i == 1 }) // node 0 knows node 1 only by its proof
		c.BeforeStart = func(i int, cfg *core.Config) {
			if i == 1 {
				cfg.Network = muted{cfg.Network, &silent}
			}
		}
		c.Start(0, 1)
		c.converge(15*time.Second, 2, 0, 1)
		silent = true
		c.Within(3*time.Minute, "a time limit passes", func(tx *stm.Tx) bool { return len(c.Running(tx, 0).Peers(tx)) == 0 })
		silent = false
		c.converge(time.Minute, c.Height(0)+3, 0, 1)
		c.Unblamed(0)
	})
}
