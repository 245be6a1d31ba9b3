package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// tardy is the network of a node that tells of each block at once, and is slow to hand over its body.
type tardy struct {
	node.Network
	delay time.Duration
}

func (t tardy) Accept(ctx context.Context) (p2p.Incoming, error) {
	in, err := t.Network.Accept(ctx)
	if in.Protocol == blockfetch.Protocol().ID() {
		in.Stream = tardyStream{in.Stream, ctx, t.delay}
	}
	return in, err
}

type tardyStream struct {
	p2p.Stream
	ctx   context.Context
	delay time.Duration
}

func (s tardyStream) Write(b []byte) (int, error) {
	if err := env.Sleep(s.ctx, s.delay); err != nil {
		return 0, err
	}
	return s.Stream.Write(b)
}

// line are nodes in a line behind one leader, each but the leader's also next to the second, which is quick to tell of blocks and tardy with their bodies.
func (w world) line(ctx context.Context, s *registry.Scope, n int, delay time.Duration) (all []*replica, err error) {
	for i := range n {
		dials := []int{1, i - 1}
		if i < 3 {
			dials = [][]int{nil, {0}, {0, 1}}[i]
		}
		cfg, err := w.config(ctx, i, dials...)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			mute(&cfg)
		}
		if i == 1 {
			cfg.Network = tardy{cfg.Network, delay}
		}
		running, err := node.Start(ctx, s, cfg)
		if err != nil {
			return nil, err
		}
		all = append(all, running)
	}
	return all, nil
}

// spread is how long each block, with a body of 30 KB, takes from the beginning of its slot to all nodes of a line, sorted; and the bytes of bodies that were brought, and
// asked for again.
func spread(t *testing.T, delay time.Duration) (took []time.Duration, bytes blockfetch.Account) {
	r := sim.Run(1, func(ctx context.Context) error {
		w := newWorld(ctx, 1)
		return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			all, err := w.line(ctx, s, 7, delay)
			for h := chain.BlockNo(1); h <= 40 && err == nil; h++ {
				if _, err = all[0].Pool().Submit(ctx, write{Key: fmt.Sprint(h), Value: strings.Repeat("x", 1000)}.raw()); err != nil {
					return err
				}
				err = stm.Do(ctx, func(tx *stm.Tx) error {
					for _, n := range all {
						tx.Check(n.Tip(tx).BlockNo >= h)
					}
					return nil
				})
				took = append(took, env.Now(ctx).Sub(w.Genesis.SlotStart(chain.Slot(h))))
			}
			for _, n := range all {
				sum, _ := stm.Query(ctx, n.Bodies().Account)
				bytes.Brought, bytes.Again = bytes.Brought+sum.Brought, bytes.Again+sum.Again
			}
			return errors.Join(err, clean(ctx, all...))
		})
	})
	require.NoError(t, r.Err)
	slices.Sort(took)
	return took, bytes
}

// TestTardyPeer: where the nearest peer of most nodes is slow or silent, blocks come to all nearly as fast as without it (375 ms along the line), and little comes twice.
// When a claim lasted as long as its request, up to 10 s, blocks took 3.4 s with the slow one, and the first with the silent one 7.6 s.
func TestTardyPeer(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, delay := range []time.Duration{0, 2 * time.Second, time.Hour} {
		took, bytes := spread(t, delay)
		median, most := took[len(took)/2], took[len(took)-1]
		t.Logf("bodies later by %v: blocks are everywhere after %v, at most %v; %d bytes came, %d were asked for again", delay, median, most, bytes.Brought, bytes.Again)
		require.Less(t, median, 500*time.Millisecond)
		require.Less(t, most, time.Second)
		require.LessOrEqual(t, bytes.Again, bytes.Brought/8)
	}
}
