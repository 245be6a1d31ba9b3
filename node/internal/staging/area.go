package staging

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/store"
)

// PartBytes is the length of each part of an encoded state but the last. It is stored and sent.
const PartBytes = 512 << 10

const (
	prefix           = "node/sync/"
	targetKey        = prefix + "a" // sorts first, so that Clear deletes it before its parts
	partPrefix       = prefix + "p" // and the part's index
	transitionPrefix = prefix + "t" // and the height of the transition before

	deletesMax = 4096 // in one batch
)

// Target is a snapshot whose block has been verified.
type Target struct {
	_           struct{} `cbor:",toarray"`
	Block       chain.Block
	Bytes       uint64        // of the encoded state
	Certificate []byte        // of Block; empty on a chain without certificates
	After       chain.BlockNo // the last transition that the node had before
	Pin         chain.Hash    // identifies the pins that Block has satisfied; zero if there were none

	// Installing says that the ledger may have dropped its old states, so that the node cannot start
	// before the installation is finished.
	Installing bool
}

// Parts returns the number of parts of the state.
func (t *Target) Parts() uint64 { return (t.Bytes + PartBytes - 1) / PartBytes }

// PartLen returns the length of a part.
func (t *Target) PartLen(index uint64) uint64 { return min(PartBytes, t.Bytes-index*PartBytes) }

// Area is the keys of a store in which a snapshot is staged.
type Area struct{ Store store.Store }

func key(prefix string, n uint64) []byte { return binary.BigEndian.AppendUint64([]byte(prefix), n) }

func local(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("staging a snapshot: %w: %w", ledger.ErrLocal, err)
}

// Target returns the staged snapshot, or nil.
func (a Area) Target() (*Target, error) {
	raw, err := a.get([]byte(targetKey))
	if raw == nil {
		return nil, err
	}
	t := new(Target)
	if err := chain.Unmarshal(raw, t); err != nil {
		return nil, local(err)
	}
	return t, nil
}

// Begin replaces the staged snapshot by one without parts. The transitions stay.
func (a Area) Begin(ctx context.Context, t *Target) error {
	if err := a.delete(ctx, prefix, transitionPrefix); err != nil {
		return err
	}
	return a.Save(ctx, t)
}

// Save makes a target durable, with all that was staged before it.
func (a Area) Save(ctx context.Context, t *Target) error {
	raw, err := chain.Marshal(t)
	if err != nil {
		return local(err)
	}
	return a.put(ctx, []byte(targetKey), raw, store.Durable)
}

// PutPart stores a part of the state.
func (a Area) PutPart(ctx context.Context, index uint64, part []byte) error {
	return a.put(ctx, key(partPrefix, index), part, store.Written)
}

// Missing returns the indexes of the parts that are not staged, in ascending order.
func (a Area) Missing(t *Target) (missing []uint64, _ error) {
	for index := range t.Parts() {
		if part, err := a.get(key(partPrefix, index)); err != nil {
			return nil, err
		} else if part == nil {
			missing = append(missing, index)
		}
	}
	return missing, nil
}

// Snapshot returns a target whose parts are all staged.
func (a Area) Snapshot(t *Target) chain.Snapshot {
	return chain.Snapshot{After: t.Block, Bytes: t.Bytes, State: &partReader{store: a.Store, parts: t.Parts()}}
}

// PutTransition stores the encoded transition that follows the one at a height.
func (a Area) PutTransition(ctx context.Context, after chain.BlockNo, certificate []byte) error {
	return a.put(ctx, key(transitionPrefix, uint64(after)), certificate, store.Visible)
}

// Transition returns what PutTransition has stored, or nil.
func (a Area) Transition(after chain.BlockNo) ([]byte, error) {
	return a.get(key(transitionPrefix, uint64(after)))
}

// Clear deletes everything.
func (a Area) Clear(ctx context.Context) error { return a.delete(ctx, prefix, prefix+"\xff") }

func (a Area) get(key []byte) ([]byte, error) {
	raw, err := a.Store.Get(key)
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil
	}
	return raw, local(err)
}

func (a Area) put(ctx context.Context, key, value []byte, d store.Durability) error {
	b := new(store.Batch)
	b.Put(key, value)
	return a.apply(ctx, b, d)
}

func (a Area) delete(ctx context.Context, from, to string) error {
	for {
		b := new(store.Batch)
		for e, err := range a.Store.Scan([]byte(from), []byte(to)) {
			if err != nil {
				return local(err)
			}
			b.Delete(e.Key)
			if b.Len() == deletesMax {
				from = string(e.Key)
				break
			}
		}
		if b.Len() == 0 {
			return nil
		}
		if err := a.apply(ctx, b, store.Visible); err != nil {
			return err
		}
	}
}

// apply ignores the end of ctx, so that the end of a peer's turn leaves no write in flight.
func (a Area) apply(ctx context.Context, b *store.Batch, d store.Durability) error {
	ctx = env.WithoutCancel(ctx)
	ticket, err := a.Store.Apply(ctx, b, d)
	if err == nil {
		err = ticket.Wait(ctx)
	}
	return local(err)
}

// partReader reads the parts in order, with one in memory.
type partReader struct {
	store       store.Store
	next, parts uint64
	rest        []byte
}

func (r *partReader) Read(p []byte) (n int, err error) {
	if len(r.rest) == 0 {
		if r.next == r.parts {
			return 0, io.EOF
		}
		if r.rest, err = r.store.Get(key(partPrefix, r.next)); err != nil {
			return 0, local(err)
		}
		r.next++
	}
	n = copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
