package abd

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/gate"
)

const valueKey = "value"

// replica is one member's durable copy of the value.
type replica struct {
	store  store.Store
	lock   *gate.Semaphore // guards value; a task that waited for a sync.Mutex would stop a simulation
	value  Value
	failed stm.Var[error] // of the store
}

func openReplica(ctx context.Context, st store.Store) (*replica, error) {
	r := &replica{store: st, lock: gate.NewSemaphore(1)}
	saved, err := st.Get([]byte(valueKey))
	if errors.Is(err, store.ErrNotFound) {
		return r, nil
	}
	if err != nil {
		return nil, err
	}
	if err := chain.Unmarshal(saved, &r.value); err != nil {
		return nil, err
	}
	return r, r.save(ctx, r.value) // a killed process may have written it without a sync
}

// keepNewer stores v if it is newer than the replica's value, and returns the newer of the two.
func (r *replica) keepNewer(ctx context.Context, v Value) (Value, error) {
	err := r.lock.With(ctx, 1, func(ctx context.Context) error {
		if compare(v, r.value) <= 0 {
			v = r.value
			return nil
		}
		// A cancelled save could still reach the disk, which would then differ from r.value.
		if err := r.save(env.WithoutCancel(ctx), v); err != nil {
			r.failed.Store(ctx, err)
			return err
		}
		r.value = v
		return nil
	})
	return v, err
}

func (r *replica) save(ctx context.Context, v Value) error {
	encoded, err := chain.Marshal(v)
	if err != nil {
		return err
	}
	var batch store.Batch
	batch.Put([]byte(valueKey), encoded)
	ticket, err := r.store.Apply(ctx, &batch, store.Durable)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

// awaitFailure returns the error of the store once a save has failed, or that of ctx.
func (r *replica) awaitFailure(ctx context.Context) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		err := r.failed.Get(tx)
		tx.Check(err != nil)
		return err
	})
}
