package order_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/facts"
	"github.com/synodkit/synod/stm"
)

// keepsPace has members stand in a line: nobody hears more than two others, and all the rest is repeated. Once they know that, they keep pace with the slots, whoever else comes.
func keepsPace(t *testing.T, members int, come func(w *cluster)) {
	simulateSeeds(t, long.N(2, 200), members, order.Tendermint, func(c *cluster) {
		all := c.All()
		c.Topology(func(i, j int) bool { return j == i-1 || j == i+1 })
		c.Start(all...)
		c.Agree(2, all...)
		come(c)
		c.Agree(40, all...)
		since := env.Now(c.Ctx)
		c.Agree(60, all...)
		c.LessOrEqual(env.Now(c.Ctx).Sub(since), 22*time.Second, "20 blocks, one a second")
	})
}

// TestMesh: members that are all connected know it by their badges, and so does who follows them, and hear each message once.
func TestMesh(t *testing.T) {
	simulateSeeds(t, 1, 4, order.Tendermint, func(c *cluster) {
		var all [4]node.Order
		c.At[3].Key = sign.PrivateKey{} // the last node is no member
		c.BeforeStart = func(i int, cfg *core.Config) { all[i] = cfg.Order }
		c.Start(0, 1, 2, 3)
		c.Agree(8, 0, 1, 2, 3)
		for i, o := range all {
			c.Equal(time.Second, nodetest.Query(c, func(tx *stm.Tx) time.Duration { return order.Patience(tx, o) }), "order %d", i)
		}
	})
}

// TestCopies: a node repeats all that others have said to a peer that does not hear them itself, and little to one that does: what is not decided soon, here since a member is down.
func TestCopies(t *testing.T) {
	for patience, copies := range map[time.Duration]bool{0: true, time.Second: false} {
		for _, slot := range []time.Duration{200 * time.Millisecond, time.Second, 3 * time.Second} {
			if !long.Runs(slot, time.Second) {
				continue
			}
			var heard [2]int
			pull := func(ctx context.Context, p *puppet) error {
				c, err := p.open(ctx, nameOf(0), facts.Protocol().ID())
				if err != nil {
					return err
				}
				ears, err := facts.NewClient(facts.Config[tendermint.Message]{
					Parse: tendermint.DecodeMessage, Verify: func([]facts.Read[tendermint.Message]) error { return nil },
					Patience: func(*stm.Tx) time.Duration { return patience },
					Take: func(tx *stm.Tx, b facts.Batch[tendermint.Message]) error {
						tx.OnCommit(func() { heard[b.Urgency] += len(b.Facts) })
						return nil
					},
				})
				if err != nil {
					return err
				}
				return ears.Pull(ctx, c)
			}
			follows := func(_ context.Context, w *cluster) sides {
				w.Genesis.SlotLength = slot
				return sides{order.Decisions.Protocol().ID(): showing(order.Badge{})}
			}
			besiege(t, order.Tendermint, follows, pull, func(w *cluster) { w.Agree(40, 0, 1, 2) })
			require.Equal(t, copies, heard[facts.Normal] > heard[facts.Urgent], "%d words and %d copies in slots of %v, with a patience of %v", heard[0], heard[1], slot, patience)
		}
	}
}

func TestLine(t *testing.T) {
	keepsPace(t, 4, func(*cluster) {})
}

// TestParrot: a peer that passes off the words of one end of the line as its own does not make others repeat them late to the other end.
func TestParrot(t *testing.T) {
	keepsPace(t, 3, func(w *cluster) {
		p := w.puppet(sides{order.Decisions.Protocol().ID(): showing(order.Badge{}), facts.Protocol().ID(): func(ctx context.Context, c p2p.Conn) error {
			far := 0
			if c.Peer == nameOf(0) {
				far = 2
			}
			return facts.Serve(ctx, c, liar{w, func(w *cluster, _ tendermint.Height) []tendermint.Message {
				return []tendermint.Message{w.voteOf(far, 1, 1, nil)}
			}})
		}})
		w.connect(p, 0, 1, 2)
	})
}
