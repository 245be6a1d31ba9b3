package prop_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
)

// Only the first caller has to wait for anything but its turn. Some give up, and some fail in their turn.
func TestLineServesInOrderAndUndoesAFailedTurn(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		line, served, opens := prop.NewLine("tickets"), stm.NewVar(0), env.Now(ctx).Add(time.Hour)
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			stayed := 0
			for i := range 6 {
				patience, want, number := 2*time.Hour, error(nil), stayed+1
				switch choice := env.Choose(ctx, "caller", 4); {
				case i > 0 && choice == 0:
					patience, want = time.Duration(1+env.Choose(ctx, "patience", 5))*time.Second, context.DeadlineExceeded
				case choice == 1:
					want = io.EOF
				default:
					stayed++
				}
				s.Go("caller", func(ctx context.Context) error {
					ctx, cancel := env.WithTimeout(ctx, patience)
					defer cancel()
					got, err := prop.InLine(ctx, line, func(tx *stm.Tx) (int, error) {
						tx.Check(i > 0 || env.Reached(tx, opens))
						served.Set(tx, served.Get(tx)+1)
						return served.Get(tx), want
					})
					assert.ErrorIs(t, err, want)
					assert.True(t, err != nil || got == number, "caller %d got the number %d", i, got)
					return nil
				})
				assert.NoError(t, env.Sleep(ctx, time.Second))
			}
			return nil
		})
	}, simtest.Runs(40))
}

// An attempt may join the line and then conflict with a change that lets the next attempt succeed.
func TestInLineCommitsItsFunctionOnceUnderConflicts(t *testing.T) {
	line, stock := prop.NewLine("stock"), stm.NewVar(0)
	attempts := 0
	read, changed := make(chan struct{}), make(chan struct{})
	go func() {
		<-read
		stock.Store(t.Context(), 2)
		close(changed)
	}()
	left, err := prop.InLine(t.Context(), line, func(tx *stm.Tx) (int, error) {
		n := stock.Get(tx)
		attempts++
		if attempts == 1 {
			close(read) //stmvet:ok the change must come within the first attempt
			<-changed   //stmvet:ok as above
		}
		tx.Check(n > 0)
		stock.Set(tx, n-1)
		return n - 1, nil
	})
	require.NoError(t, err)
	require.Equal(t, []int{1, 1}, []int{left, stock.Load(t.Context())})
}

func TestDeadlockNamesTheLine(t *testing.T) {
	for _, name := range []string{"stock", "shelf"} {
		line := prop.NewLine("stock")
		if name != "stock" {
			line.Label(name)
		}
		wait := func(ctx context.Context) error {
			_, err := prop.InLine(ctx, line, func(*stm.Tx) (int, error) { return 0, stm.ErrRetry })
			return err
		}
		report := sim.Run(1, func(ctx context.Context) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				s.Go("second", wait)
				return wait(ctx)
			})
		})
		require.ErrorContains(t, report.Err, name+".line")

		report = sim.Run(1, func(ctx context.Context) error {
			return stm.Do(ctx, func(tx *stm.Tx) error {
				line.Empty(tx)
				return stm.ErrRetry
			})
		})
		require.ErrorContains(t, report.Err, name+".line")
	}
}
