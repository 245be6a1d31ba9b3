//go:build wide

package scenarios

import (
	"context"
	"slices"
	"testing"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
)

func TestSimulatedOwnerChangesWhatAVarPointsTo(t *testing.T) {
	type session struct{ received []byte }
	simtest.Check(t, func(ctx context.Context) error {
		open := stm.NewVar[[]*session](nil)
		serve := func(ctx context.Context) error {
			own := new(session)
			err := stm.Do(ctx, func(tx *stm.Tx) error {
				open.Set(tx, append(slices.Clip(open.Get(tx)), own))
				return nil
			})
			own.received = append(own.received, 1)
			return err
		}
		return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			for range 3 {
				s.Go("session", serve)
			}
			return nil
		})
	}, simtest.Runs(20))
}
