package fence

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/gate"
)

// Keeper is the signer's side. It has one record per genesis.
type Keeper struct {
	store     store.Store
	validator sign.PublicKey
	turn      *gate.Semaphore
}

// record describes the last accepted step.
type record struct {
	Token    string    `json:"token"`
	Count    uint64    `json:"count"`
	Time     time.Time `json:"time"`
	Restored time.Time `json:"restored,omitzero"` // Step.Stopped of the last restore, which counts only once
}

// NewKeeper returns a keeper whose records are in st.
func NewKeeper(st store.Store, validator sign.PublicKey) *Keeper {
	return &Keeper{store: st, validator: validator, turn: gate.NewSemaphore(1)}
}

func (k *Keeper) key(genesis chain.Hash) string {
	return fmt.Sprintf("signer/%v/%x", k.validator, genesis[:])
}

// Claimed reports whether any store has taken a step.
func (k *Keeper) Claimed(genesis chain.Hash) (bool, error) {
	var r record
	err := load(k.store, k.key(genesis), &r)
	return r.Count > 0, err
}

// Accept records a step durably and returns its number, or returns [ErrRefused].
func (k *Keeper) Accept(ctx context.Context, genesis chain.Hash, step Step) (count uint64, err error) {
	var r record
	err = k.turn.With(ctx, 1, func(ctx context.Context) error {
		if err := load(k.store, k.key(genesis), &r); err != nil {
			return err
		}
		if err := r.advance(step, env.Now(ctx)); err != nil {
			return err
		}
		return save(env.WithoutCancel(ctx), k.store, k.key(genesis), r) // the next turn must see it
	})
	return r.Count, err
}

func (r *record) advance(step Step, now time.Time) error {
	const layout = time.RFC3339
	switch {
	case step.To == r.Token: // a repetition
		return nil
	case !step.Stopped.IsZero():
		if !step.Stopped.After(r.Time) || step.Stopped.Equal(r.Restored) {
			return fmt.Errorf("%w: its restore began at %s, but another copy signed at %s "+
				"(if the signer's clock was wrong and no copy runs, restart the signer with an empty state)",
				ErrRefused, step.Stopped.UTC().Format(layout), r.Time.UTC().Format(layout))
		}
		r.Restored = step.Stopped
	case step.Count > r.Count: // the signer's own record was lost or rolled back
	case step.From != r.Token:
		return fmt.Errorf("%w: another copy has signed since, last at %s", ErrRefused, r.Time.UTC().Format(layout))
	}
	r.Token = step.To
	r.Count = max(r.Count, step.Count) + 1
	r.Time = now
	return nil
}
