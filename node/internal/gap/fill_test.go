package gap

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// numbered returns blocks of one byte, which is their height.
func numbered(heights ...byte) (blocks [][]byte) {
	for _, height := range heights {
		blocks = append(blocks, []byte{height})
	}
	return blocks
}

func TestAnswerIsFullAtEitherLimit(t *testing.T) {
	for _, c := range []struct {
		count, bytes int
		want         Answer
	}{
		{4, 4, Answer{numbered(1, 2, 3), false}},
		{3, 4, Answer{numbered(1, 2, 3), true}},
		{2, 4, Answer{numbered(1, 2), true}},
		{4, 3, Answer{numbered(1, 2, 3), true}},
	} {
		require.Equal(t, c.want, NewAnswer(numbered(1, 2, 3), c.count, c.bytes), "%d blocks or %d bytes", c.count, c.bytes)
	}
}

func TestOnlyMissingBlocksAreAdded(t *testing.T) {
	var added []byte
	var open bool
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		var tip stm.Var[chain.BlockNo]
		g := New(tip.Get)
		g.upto.Store(ctx, 3)
		ask := func(_, _ chain.BlockNo) (Answer, error) {
			tip.Store(ctx, 1) // by another session
			return NewAnswer(numbered(1, 2, 3, 4), 10, 10), nil
		}
		err := g.NewSource().Fill(ctx, ask, func(from chain.BlockNo, blocks [][]byte) (int, error) {
			added = append(added, slices.Concat(blocks...)...)
			tip.Store(ctx, from+chain.BlockNo(len(blocks))-1)
			return len(blocks), nil
		})
		open = stm.Peek(ctx, g.Open)
		return err
	}).Err)
	require.Equal(t, []byte{2, 3}, added)
	require.False(t, open)
}

func TestSourceWaitsForOthersUnlessItHasBroughtABlock(t *testing.T) {
	for _, c := range []struct {
		last [][]byte
		wait time.Duration
	}{{nil, waitMin}, {numbered(1), 0}} {
		var waited time.Duration
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			g := New(func(*stm.Tx) chain.BlockNo { return 0 })
			g.upto.Store(ctx, 2)
			fill := func(s *Source, blocks [][]byte, meanwhile func() error) error {
				ask := func(_, _ chain.BlockNo) (Answer, error) { return NewAnswer(blocks, 10, 10), meanwhile() }
				return s.Fill(ctx, ask, func(chain.BlockNo, [][]byte) (int, error) { return 1, nil })
			}
			s := g.NewSource()
			if err := fill(s, c.last, ctx.Err); err != nil {
				return err
			}
			began := env.Now(ctx)
			err := fill(g.NewSource(), nil, func() error { return fill(s, nil, ctx.Err) })
			waited = env.Since(ctx, began)
			return err
		}).Err)
		require.Equal(t, c.wait, waited)
	}
}
