package order_test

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
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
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
		c.configure = func(_ int, cfg *core.Config) { cfg.Ledger = seeded{picky{Ledger: cfg.Ledger.(coin.Ledger)}} }
		c.start(0)
		c.converge(5*time.Second, 1, 0)
		c.becomes(5*time.Second, 0, c.submit(0, 0, 0, special), mempool.Refused)
	})
}

func everyProtocol(t *testing.T, n int, body func(c *cluster)) {
	for name, agree := range protocols {
		t.Run(name, func(t *testing.T) { simulate(t, n, agree, body) })
	}
}

func TestOnlyWhatApplyRefusesAloneIsRejected(t *testing.T) {
	everyProtocol(t, 3, func(c *cluster) {
		c.configure = func(_ int, cfg *core.Config) { cfg.Ledger = picky{Ledger: cfg.Ledger.(coin.Ledger)} }
		c.start(c.all()...)
		c.converge(15*time.Second, 1, c.all()...)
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
			c.sleep(2 * time.Second) // new tips do not bring it back
			c.ErrorIs(query(c, func(tx *stm.Tx) error { return c.nodes[i].Get(tx).Pool().Status(tx, id).Err }), errPicky)
			c.ErrorIs(c.warned(i, node.OwnBlockRefused), errPicky)
		}
		c.becomes(30*time.Second, 2, c.submit(0, 0, 0, 1), mempool.Included)

		c.crash(c.all()...)
		c.configure = nil
		c.start(c.all()...)
		c.becomes(30*time.Second, 1, bad[1], mempool.Included)
	})
}

func TestOversizeBodyEndsNoNode(t *testing.T) {
	everyProtocol(t, 1, func(c *cluster) {
		c.configure = func(_ int, cfg *core.Config) { cfg.Ledger = bloated{cfg.Ledger.(coin.Ledger)} }
		c.start(0)
		c.converge(15*time.Second, 1, 0)
		c.submit(0, 0, 0, 1)
		c.becomes(10*time.Second, 0, c.submit(0, 0, 1, 1), mempool.Included)
	})
}

// oldLedgers gives these nodes a ledger that does not know special transfers.
func (c *cluster) oldLedgers(who ...int) {
	c.configure = func(i int, cfg *core.Config) {
		if slices.Contains(who, i) {
			cfg.Ledger = picky{cfg.Ledger.(coin.Ledger), true}
		}
	}
}

func TestNewerLedgerIsNotBanned(t *testing.T) {
	everyProtocol(t, 2, func(c *cluster) {
		c.oldLedgers(1)
		c.start(0, 1)
		c.converge(15*time.Second, 1, 0, 1)
		id := c.submit(0, 0, 0, special)
		c.sleep(15 * time.Second)
		c.ErrorIs(c.warned(1, node.Disagreed), errPicky)
		c.Greater(query(c, c.node(1).Known)[0].Score, float64(peers.BannedAt))
		c.crash(1)
		c.oldLedgers()
		c.start(1)
		c.becomes(2*time.Minute, 1, id, mempool.Included)
	})
}

func (c *cluster) raftLeader() int {
	return slices.IndexFunc(c.all(), func(i int) bool { return query(c, c.node(i).Forged) > 0 })
}

// If the followers skipped the block, they would decide another in its place without the leader.
func TestRaftMemberStopsAtABlockThatItsLedgerRefuses(t *testing.T) {
	simulate(t, 3, func(c order.Config) (node.Order, error) {
		c.Recent = 1 // a restart replays no marker
		return order.Raft(c)
	}, func(c *cluster) {
		ledgers := make([]struct {
			node.Ledger[coin.State, coin.Transfer]
		}, 3)
		c.configure = func(i int, cfg *core.Config) { ledgers[i].Ledger, cfg.Ledger = cfg.Ledger, &ledgers[i] }
		c.start(c.all()...)
		c.converge(15*time.Second, 2, c.all()...)
		leader := c.raftLeader()
		followers := c.except(leader)
		for _, i := range followers {
			ledgers[i].Ledger = picky{c.core.Ledger.(coin.Ledger), true}
		}
		id := c.submit(leader, 0, 0, special)
		c.becomes(5*time.Second, leader, id, mempool.Included)
		c.sleep(300 * time.Millisecond)
		c.crash(leader)
		for _, i := range followers {
			c.ends(i, order.ErrDiverged)
		}
		c.crash(followers...)
		c.oldLedgers(followers...)
		c.start(followers...)
		c.await(time.Minute, "one stops again", func(tx *stm.Tx) bool {
			return slices.ContainsFunc(followers, func(i int) bool { return errors.Is(c.machines[i].Err(tx), order.ErrDiverged) })
		})
		c.crash(followers...)
		c.oldLedgers()
		c.start(c.all()...)
		c.becomes(30*time.Second, followers[0], id, mempool.Included)
		c.converge(30*time.Second, 6, c.all()...)
	})
}

func (c *cluster) setClock(i int, skew time.Duration) {
	c.machines[i] = simnode.New(c.ctx, fmt.Sprint(nameOf(i), " ", skew), simnode.Clock{Skew: skew})
}

func TestWrongClockIsNoViolation(t *testing.T) {
	for _, skew := range []time.Duration{5 * time.Second, -5 * time.Second, time.Hour} {
		t.Run(skew.String(), func(t *testing.T) {
			simulate(t, 3, roundRobin, func(c *cluster) {
				c.sleep(10 * time.Second) // no clock is before the genesis
				c.setClock(2, skew)
				c.start(c.all()...)
				c.sleep(20 * time.Second)
				c.ErrorContains(errors.Join(c.warned(0, node.Disagreed), c.warned(2, node.Disagreed)), "clock")
				for i := range 3 {
					c.Empty(query(c, c.node(i).Violations))
					c.LessOrEqual(len(c.warnings[i]), 1)
				}
				c.crash(2)
				c.setClock(2, 0)
				c.start(2)
				c.converge(30*time.Second, c.height(0)+3, c.all()...)
			})
		})
	}
}

func TestRaftGoesOnAfterALeaderWithAFastClock(t *testing.T) {
	simulate(t, 1, order.Raft, func(c *cluster) {
		c.setClock(0, time.Hour)
		c.start(0)
		c.converge(15*time.Second, 2, 0)
		c.crash(0)
		c.setClock(0, 0)
		c.start(0)
		c.converge(15*time.Second, 5, 0)
	})
}

func TestDeepForkWarnsAndCatchingUpDoesNot(t *testing.T) {
	simulate(t, 4, roundRobin, func(c *cluster) {
		c.configure = func(i int, cfg *core.Config) {
			if cfg.K = 3; i == 3 {
				cfg.Key = sign.PrivateKey{}
			}
		}
		c.start(0, 1, 2)
		c.sleep(15 * time.Second)
		c.start(3)
		c.converge(10*time.Second, c.height(0)+4, c.all()...)
		c.Empty(slices.Concat(c.warnings...))

		c.NoError(c.net.Part(c.ctx, nameOf(2)))
		c.sleep(20 * time.Second)
		c.NoError(c.net.Heal(c.ctx))
		c.sleep(20 * time.Second)
		c.ErrorContains(c.warned(2, node.DeepFork), "fork deeper than K = 3")
		c.Len(c.warnings[2], 1)
	})
}

// Node 2 reaches the only block maker through node 1, which has to sync from the genesis.
func TestTransactionPassesARelayThatRefusedIt(t *testing.T) {
	simulate(t, 3, roundRobin, func(c *cluster) {
		c.apart = func(i, _ int) bool { return i != 1 }
		c.configure = func(i int, cfg *core.Config) {
			if i > 0 {
				cfg.Key = sign.PrivateKey{}
			}
		}
		c.start(c.all()...)
		c.converge(15*time.Second, 1, c.all()...)
		c.becomes(10*time.Second, 2, c.submit(2, 0, 0, 1), mempool.Included)
		c.crash(1)
		c.stores[1] = store.NewMemory()
		var last chain.Hash
		for nonce := range uint64(100) { // more than one window
			last = c.submit(2, 0, 1+nonce, 1)
		}
		c.start(1)
		c.sleep(8 * time.Second)
		c.Equal(100, query(c, c.node(2).Pool().Stats).Count, "the relay refuses them at first")
		c.becomes(20*time.Second, 2, last, mempool.Included)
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
		c.apart = func(i, _ int) bool { return i == 0 } // node 0 knows node 1 only by its proof
		c.configure = func(i int, cfg *core.Config) {
			if i == 1 {
				cfg.Network = muted{cfg.Network, &silent}
			}
		}
		c.start(0, 1)
		c.converge(15*time.Second, 2, 0, 1)
		silent = true
		c.await(3*time.Minute, "a time limit passes", func(tx *stm.Tx) bool { return len(c.nodes[0].Get(tx).Peers(tx)) == 0 })
		silent = false
		c.converge(time.Minute, c.height(0)+3, 0, 1)
		c.Empty(query(c, c.node(0).Violations))
	})
}
