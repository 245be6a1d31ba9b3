package origin

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/store"
)

const key = "node/origin"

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

// Load returns the origin of a store, which is zero if its chain was never restored.
func Load(st store.Store) (o Origin, _ error) {
	raw, err := st.Get([]byte(key))
	if err == nil {
		err = chain.Unmarshal(raw, &o)
	}
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return o, fmt.Errorf("reading %s: %w", key, err)
	}
	signed, err := host.StoredEra(st)
	if signed > o.Era {
		return Origin{Era: signed}, err
	}
	return o, err
}

// Save stores the origin durably.
func (o Origin) Save(ctx context.Context, st store.Store) error {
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
