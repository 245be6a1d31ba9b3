package decisions

import (
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/store"
)

// markVersion is the version that releases without rule versions, up to v0.2.0, name when they refuse a
// marked store. v0.8.0 marks its stores too, so the wrapper must stay readable.
const markVersion = 1000

// markedTip wraps the record of the first tip. It has the fields of their storedTip, so that such a
// release gets as far as comparing the version.
type markedTip struct {
	_            struct{} `cbor:",toarray"`
	Version      uint
	Wrapped      []byte // empty if the store has no first tip
	Height       uint64
	Value, State []byte
	Epoch, Start uint64
	IDs          []string
	Weights      []uint64
	Priorities   []int64
	Leader       int
	Accused      []string
}

func unmark(raw []byte) (_ []byte, marked bool) {
	var m markedTip
	if chain.Unmarshal(raw, &m) != nil || m.Version != markVersion {
		return raw, false
	}
	return m.Wrapped, true
}

// PutFirst adds the record of the first tip to a batch. A marked store stays marked.
func PutFirst(space records.Space, b *store.Batch, raw []byte) error {
	old, err := space.Get(space.Key(records.Genesis))
	if _, marked := unmark(old); marked {
		return putMarked(space, b, raw)
	}
	b.Put(space.Key(records.Genesis), raw)
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	return err
}

// Mark adds to a batch what makes releases without rule versions refuse the store, unless it is there.
func Mark(space records.Space, b *store.Batch) error {
	raw, err := space.Get(space.Key(records.Genesis))
	if _, marked := unmark(raw); marked || err != nil && !errors.Is(err, store.ErrNotFound) {
		return err
	}
	return putMarked(space, b, raw)
}

func putMarked(space records.Space, b *store.Batch, first []byte) error {
	raw, err := chain.Marshal(markedTip{Version: markVersion, Wrapped: first})
	b.Put(space.Key(records.Genesis), raw)
	return err
}
