package chainsel

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

// bodyReads counts the block bodies read from a store.
type bodyReads struct {
	store.Store
	n atomic.Int32
}

func (s *bodyReads) Get(key []byte) ([]byte, error) {
	if strings.HasPrefix(string(key), "chain/b") {
		s.n.Add(1)
	}
	return s.Store.Get(key)
}

// withStoredChain runs test in a simulation, on a store that holds 20 blocks.
func withStoredChain(t *testing.T, test func(ctx context.Context, st *bodyReads, blocks []chain.Block)) {
	st, blocks := &bodyReads{Store: store.NewMemory()}, run(genesis, 20, "a")
	open(t, config(st), func(ctx context.Context, c *Chain[tallied]) { add(t, ctx, c, blocks...) })
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { test(ctx, st, blocks); return nil }).Err)
}

func TestReplayChecksHeadersConcurrentlyAndBlamesTheFirst(t *testing.T) {
	withStoredChain(t, func(ctx context.Context, st *bodyReads, _ []chain.Block) {
		cfg, start := config(st), env.Now(ctx)
		cfg.CheckHeader = func(h *chain.Header) error {
			if err := env.Sleep(ctx, time.Second); err != nil || h.BlockNo() < 17 {
				return err
			}
			return errors.New("forged")
		}
		_, _, err := newChain(ctx, cfg)
		require.ErrorContains(t, err, "block 17")
		require.Equal(t, 5*time.Second, env.Since(ctx, start))
	})
}

func TestServedBlocksAreReadOnceUntilTheyExpire(t *testing.T) {
	withStoredChain(t, func(ctx context.Context, st *bodyReads, blocks []chain.Block) {
		c, _, err := newChain(ctx, config(st))
		require.NoError(t, err)
		for _, reads := range []int32{5, 0, 5} {
			st.n.Store(0)
			got, err := collect(ctx, &Chain[tallied]{c}, blocks[0].Point(), blocks[4].Point())
			require.NoError(t, errors.Join(err, env.Sleep(ctx, servedFor/2)))
			require.Equal(t, blocks[:5], got)
			require.Equal(t, reads, st.n.Load())
		}
	})
}
