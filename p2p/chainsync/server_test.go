package chainsync

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

var errPruned = errors.New("pruned")

// prunedAt is a follower that loses its position at a time.
type prunedAt struct {
	Follower
	at time.Time
}

func (f prunedAt) Next(tx *stm.Tx) (chain.Step, error) {
	if env.Reached(tx, f.at) {
		return chain.Step{}, errPruned
	}
	return f.Follower.Next(tx)
}

func TestErrorOfTheFollowerEndsTheSessionAndBlamesNobody(t *testing.T) {
	for _, after := range []time.Duration{0, time.Second} { // by then the client waits at the tip
		var served, ended error
		require.NoError(t, sim.Run(1, func(ctx context.Context) (err error) {
			f := prunedAt{newNode(chainUpTo(3)).follower(), env.Now(ctx).Add(after)}
			ended, _ = follows(ctx, clientOf(newNode(chainUpTo(0))), func(ctx context.Context, c p2p.Conn) error {
				served = Serve(ctx, c, f)
				return nil
			}, sleeping(2*time.Second))
			return nil
		}).Err)
		require.ErrorIs(t, served, errPruned, after)
		require.ErrorAs(t, ended, new(*p2p.ResetError), after)
		require.NotErrorAs(t, ended, new(*p2p.Violation), after)
	}
}
