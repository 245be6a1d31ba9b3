package facts

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// Take has no room for longer than a lease, so a second session verifies the same fact. Whichever
// of the two goes first, the other must find that the fact is no longer new.
func TestFactIsTakenOnceAfterALeaseExpires(t *testing.T) {
	for seed := range uint64(8) {
		require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
			theirs, ours, room := newNode(ctx, Limits{}), newNode(ctx, Limits{}), stm.NewVar(false)
			require.NoError(t, theirs.say(ctx, Urgent, cast(1, 1, 0)))
			cfg := ours.config()
			take := cfg.Take
			cfg.Take = func(tx *stm.Tx, b Batch[vote]) error { tx.Check(room.Get(tx)); return take(tx, b) }
			wire := pair{client(cfg), from(theirs.pool)}
			_, err := pulling(ctx, func(ctx context.Context) error {
				require.NoError(t, env.Sleep(ctx, leaseFor*3/2))
				require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { room.Set(tx, true); return nil }))
				return env.Sleep(ctx, leaseFor)
			}, wire, wire)
			require.Len(t, ours.took.Load(ctx), 1, "seed %d", seed)
			return err
		}).Err)
	}
}
