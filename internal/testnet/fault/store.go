package fault

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Store returns st with the injector's faults. An injected failure shows at the next write.
func (in *Injector) Store(st store.Store) store.Store { return faultyStore{st, in} }

type faultyStore struct {
	store.Store
	in *Injector
}

// Apply implements store.Store.
func (f faultyStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	s, err := stm.Query(ctx, func(tx *stm.Tx) state {
		s := f.in.state.Get(tx)
		tx.Check(s.broken != nil || !s.paused && !slices.Contains(s.Points, StoreStall))
		return s
	})
	if err = cmp.Or(err, s.broken); err != nil {
		return nil, err
	}
	for _, point := range s.Points {
		if point == StoreWrite || point == StoreSync && d == store.Durable {
			err := f.in.BreakStore(ctx, fmt.Errorf("%w at %s", ErrInjected, point))
			return nil, cmp.Or(err, f.in.state.Load(ctx).broken)
		}
	}
	return f.Store.Apply(ctx, b, d)
}
