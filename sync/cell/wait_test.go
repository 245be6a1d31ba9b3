package cell_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/cell"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/prop/proptest"
)

func putting(s prop.Sink[int]) func(*stm.Tx) error {
	return func(tx *stm.Tx) error {
		_, err := s.Put(tx, 1)
		return err
	}
}

func taking(s prop.Source[int]) func(*stm.Tx) error {
	return func(tx *stm.Tx) error {
		_, err := s.Take(tx)
		return err
	}
}

func TestChangeWakesOneOfManyWaiters(t *testing.T) {
	const waiters = 20
	synctest.Test(t, func(t *testing.T) {
		empty, full, watch, box := cell.NewMVar[int](), cell.NewFullMVar(0), cell.NewWatch(0), cell.NewMailbox(1, proptest.Class, merge)
		for name, c := range map[string]struct{ wait, change func(*stm.Tx) error }{
			"empty MVar":    {taking(empty), putting(empty)},
			"full MVar":     {putting(full), taking(full)},
			"shared Reader": {taking(watch.Reader()), putting(watch)},
			"Mailbox":       {taking(box), putting(box)},
		} {
			var runs atomic.Int32
			for range waiters {
				go func() {
					_ = stm.Do(t.Context(), func(tx *stm.Tx) error {
						runs.Add(1)
						return c.wait(tx)
					})
				}()
				synctest.Wait()
			}
			runs.Store(0)
			require.NoError(t, stm.Do(t.Context(), c.change))
			synctest.Wait()
			require.NotZero(t, runs.Load(), name)
			require.Less(t, int(runs.Load()), waiters/2, name)
		}
	})
}

func TestDeadlockNamesTheCell(t *testing.T) {
	for name, source := range map[string]prop.Source[int]{
		"mvar":    cell.NewMVar[int](),
		"watch":   cell.NewWatch(0).Reader(),
		"mailbox": cell.NewMailbox(1, proptest.Class, merge),
		"peers":   cell.NewMailbox(1, proptest.Class, merge).Label("peers"),
	} {
		report := sim.Run(1, func(ctx context.Context) error {
			for range prop.All(ctx, source) {
			}
			return nil
		})
		require.Regexp(t, name+`([^.]|$)`, report.Err)
	}
}
