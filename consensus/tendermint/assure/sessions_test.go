package assure

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/facts"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// feed is what a replica has to say, as a source of facts: a list by its own numbers.
type feed struct{ of *node }

func (f feed) From(tx *stm.Tx, u facts.Urgency, at uint64) iter.Seq2[uint64, []byte] {
	return func(yield func(uint64, []byte) bool) {
		r := f.of.up.Get(tx)
		if r == nil || u != facts.Normal {
			return
		}
		raw, next := messagesOf(tx, r, at)
		for i, fact := range raw {
			if !yield(next-uint64(len(raw)-i), fact) {
				return
			}
		}
	}
}

func (feed) Match(_, _ []byte) bool { return true }

// hears is what a node does with facts: the replica checks them, those of all peers together.
func (n *node) hears() facts.Config[struct{}] {
	return facts.Config[struct{}]{
		Parse:  func([]byte) (struct{}, error) { return struct{}{}, nil },
		Verify: func([]facts.Read[struct{}]) error { return nil },
		Take: func(tx *stm.Tx, b facts.Batch[struct{}]) error {
			r := n.up.Get(tx)
			tx.Check(r != nil)
			for _, f := range b.Facts {
				if err := receive(tx, r, string(b.Peer), f.Raw); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// Replicas that talk by sessions of package p2p/facts decide in three message delays, at every height.
func TestOverSessions(t *testing.T) {
	rep := sim.Run(1, func(ctx context.Context) error {
		w := newNetwork(ctx, always(unit), 1, 1, 1, 1)
		done := errors.New("done")
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for _, n := range w.nodes {
				c, err := facts.NewClient(n.hears())
				if err != nil {
					return err
				}
				s.Go("node", n.live)
				for _, from := range w.nodes {
					if from == n {
						continue
					}
					a, b := simnet.NewLink(ctx, simnet.Config{Latency: unit}).Pipe()
					s.Go("serve", func(ctx context.Context) error { return facts.Serve(ctx, p2p.Conn{Stream: b}, feed{from}) })
					s.Go("pull", func(ctx context.Context) error {
						return c.Pull(ctx, p2p.Conn{Peer: p2p.PeerID(fmt.Sprint(from.at)), Stream: a})
					})
				}
			}
			if err := w.reach(ctx, 10, time.Minute, 0, 1, 2, 3); err != nil {
				return err
			}
			return done
		})
		for i, d := range w.history.Load(env.WithoutCancel(ctx)) {
			if first := 2 * unit; i > 0 && d.after != w.history.Load(env.WithoutCancel(ctx))[i-1].after+3*unit || i == 0 && d.after > first+3*unit {
				err = errors.Join(err, fmt.Errorf("height %d after %v", i+1, d.after))
			}
		}
		if !errors.Is(err, done) {
			return err
		}
		return nil
	})
	require.NoError(t, rep.Err)
}
