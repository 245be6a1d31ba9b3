package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
)

func TestPausesDoubleUpToMaxAndAreSpread(t *testing.T) {
	simulate(t, func(w world) {
		b := mesh.Backoff{Min: 100, Max: 500}
		for _, limit := range []time.Duration{100, 200, 400, 500, 500} {
			var pauses []time.Duration
			for range 2000 {
				same := b
				pauses = append(pauses, same.Next(w.ctx))
			}
			w.Equal([]time.Duration{limit / 2, limit}, []time.Duration{slices.Min(pauses), slices.Max(pauses)})
			b.Next(w.ctx)
		}
		b.Lasted(500)
		w.EqualValues(500, b.Last)
		b.Lasted(501)
		w.Zero(b.Last)
	})
}

func TestRepeatStartsAnewAfterALongAttemptAndEndsOnlyAtACrash(t *testing.T) {
	simulate(t, func(w world) {
		var pauses []time.Duration
		ended := env.Now(w.ctx)
		err := mesh.Backoff{Min: time.Second, Max: time.Minute}.Repeat(w.ctx, func(ctx context.Context) error {
			pauses = append(pauses, env.Since(ctx, ended))
			defer func() { ended = env.Now(ctx) }()
			switch len(pauses) {
			case 10:
				return env.Sleep(ctx, 2*time.Minute)
			case 11:
				return fmt.Errorf("a task: %w", registry.ErrGoexit)
			case 12:
				return &registry.PanicError{}
			}
			return errors.New("failed")
		})
		w.ErrorIs(err, registry.ErrGoexit)
		w.GreaterOrEqual(pauses[9], 30*time.Second)
		w.LessOrEqual(pauses[10], time.Second)
	})
}
