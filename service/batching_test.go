package service

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/service/internal/wire"
)

const tableRoundTrip = 100 * time.Millisecond

// distantTable is an endpoint that takes a round trip for each batch, and counts them.
type distantTable struct {
	crowdedTable
	batches int
}

func (d *distantTable) attempt(ctx context.Context, request wire.Request) (wire.Response, error) {
	if request.Op == wire.Propose {
		d.batches++
		if err := env.Sleep(ctx, tableRoundTrip); err != nil {
			return wire.Response{}, err
		}
	}
	return d.crowdedTable.attempt(ctx, request)
}

func startDistantSender(w *world) (*sender, *distantTable) {
	table := &distantTable{crowdedTable: crowdedTable{Table: session.NewTable(0, 0, nil)}}
	s := newSender(table, time.Second, localBytesPerTimeout)
	w.scope.Go("sender", s.run)
	return s, table
}

func TestReturningCallersShareABatch(t *testing.T) {
	const callers, rounds = 64, 20
	simulate(t, 1, nil, func(w *world) {
		s, table := startDistantSender(w)
		began := env.Now(w.ctx)
		gather(w.ctx, make([]ID, callers), nil, func(ctx context.Context, _ ID) (struct{}, bool) {
			for range rounds {
				w.NoError(second(s.submit(ctx, nil)))
			}
			return struct{}{}, false
		})
		took := env.Since(w.ctx, began)
		w.Less(table.batches, 3*rounds)
		w.Equal(callers*rounds, table.applied)
		w.LessOrEqual(took, (rounds+2)*tableRoundTrip, "callers have waited for a session")
		w.Zero(took%tableRoundTrip, "a batch has waited for a timer")
	})
}

func TestSessionsStartWhenProposalsOverlap(t *testing.T) {
	simulate(t, 1, nil, func(w *world) {
		s, table := startDistantSender(w)
		for range 2 * sessionsPerSender {
			w.NoError(second(s.submit(w.ctx, nil)))
		}
		w.Len(table.Records(), 1)

		impatient, cancel := env.WithTimeout(w.ctx, tableRoundTrip/10)
		defer cancel()
		w.ErrorIs(second(s.submit(impatient, nil)), ErrUncertain)
		began := env.Now(w.ctx)
		w.NoError(second(s.submit(w.ctx, nil)))
		w.Equal(tableRoundTrip, env.Since(w.ctx, began), "an abandoned batch must not hold up the next")
	})
}
