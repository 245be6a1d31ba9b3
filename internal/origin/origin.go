package origin

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/store"
)

const (
	ownKey     = "node/origin"
	adoptedKey = "node/adopted_era" // an Origin without a block
)

// Origin is an era, with the final block from which a restore of all members has begun it. A node that has
// only followed the chain into the era, or that v0.4.0 has restored, does not know that block.
type Origin struct {
	_      struct{} `cbor:",toarray"`
	Era    uint64
	Height uint64
	Hash   chain.Hash
}

// HasBlock reports whether Height and Hash are known.
func (o Origin) HasBlock() bool { return o.Hash != chain.Hash{} }

func (o Origin) source() string {
	if !o.HasBlock() {
		return "no checkpoint"
	}
	return fmt.Sprintf("the checkpoint of block %d (%.4x)", o.Height, o.Hash[:])
}

// Load returns the latest origin that a store knows, which is zero if its chain was never restored.
func Load(st store.Store) (Origin, error) {
	own, err1 := LoadOwn(st)
	adopted, err2 := read(st, adoptedKey)
	err := errors.Join(err1, err2)
	if adopted.Era > own.Era {
		return adopted, err
	}
	return own, err
}

// Era returns the era of [Load].
func Era(st store.Store) (uint64, error) {
	latest, err := Load(st)
	return latest.Era, err
}

// LoadOwn is like [Load], but ignores [Gate.AdoptEra]. A node checks its peers against this origin,
// so that no peer's word can turn the check off.
func LoadOwn(st store.Store) (Origin, error) {
	o, err := read(st, ownKey)
	if err != nil {
		return o, err
	}
	signed, err := host.StoredEra(st)
	if signed > o.Era {
		return Origin{Era: signed}, err
	}
	return o, err
}

func read(st store.Store, key string) (o Origin, _ error) {
	raw, err := st.Get([]byte(key))
	if err == nil {
		err = chain.Unmarshal(raw, &o)
	}
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return o, fmt.Errorf("reading %s: %w", key, err)
	}
	return o, nil
}

// Save stores the origin durably, as the store's own.
func (o Origin) Save(ctx context.Context, st store.Store) error { return o.write(ctx, st, ownKey) }

func (o Origin) write(ctx context.Context, st store.Store, key string) error {
	raw, err := chain.Marshal(o)
	if err != nil {
		return err
	}
	b := new(store.Batch)
	b.Put([]byte(key), raw)
	ticket, err := st.Apply(ctx, b, store.Durable)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}
