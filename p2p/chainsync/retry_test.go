package chainsync

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func chainUpTo(n int) chain.Fragment { return grow(chain.NewFragment(genesis()), n, 0) }

// The peer stores blocks 100 to 103 and makes no more. We reach block 101 by other means.
func TestIdlePeerIsSearchedAgainAfterAMiss(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		theirs, ours := newNode(chainUpTo(103).Trim(3)), newNode(chainUpTo(10).Trim(k))
		f := &byIdentity{theirs, stm.NewVar(chain.NewFragment(chainUpTo(100).Tip()))}
		cfg := clientOf(ours)
		cfg.DeepFork = func(context.Context, *DeepForkError) {}
		_, err := follows(ctx, cfg, func(ctx context.Context, c p2p.Conn) error { return Serve(ctx, c, f) }, func(ctx context.Context) error {
			ctx, cancel := env.WithTimeout(ctx, 10*time.Minute)
			defer cancel()
			return errors.Join(env.Sleep(ctx, 5*time.Minute), ours.set(ctx, chainUpTo(101).Trim(k)),
				until(ctx, cfg.Candidates, func(f chain.Fragment) bool { return f.Tip().BlockNo == 103 }))
		})
		return err
	}).Err)
}

func TestLargestAheadKeepsTheCandidate(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		theirs, cfg := newNode(chainUpTo(20)), clientOf(newNode(chainUpTo(0)))
		cfg.Ahead = math.MaxInt
		_, err := follows(ctx, cfg, func(ctx context.Context, c p2p.Conn) error { return Serve(ctx, c, theirs.follower()) }, func(ctx context.Context) error {
			ctx, cancel := env.WithTimeout(ctx, time.Minute)
			defer cancel()
			return until(ctx, cfg.Candidates, func(f chain.Fragment) bool { return f.Len() == 20 })
		})
		return err
	}).Err)
}
