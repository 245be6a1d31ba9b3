package gate_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

func TestRefusedTransactionWakesWhenItsUnitsAreDue(t *testing.T) {
	for name, try := range map[string]func(*stm.Tx, int) bool{
		"Allow": gate.NewLimiter(time.Second, 3).Allow,
		"Fill":  gate.NewLeakyBucket(time.Second, 3).Fill,
	} {
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			start, got := env.Now(ctx), []time.Duration{}
			for range 3 {
				if err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(try(tx, 2)); return nil }); err != nil {
					return err
				}
				got = append(got, env.Now(ctx).Sub(start))
			}
			require.Equal(t, []time.Duration{0, time.Second, 3 * time.Second}, got, name)
			return nil
		}).Err, name)
	}
}
