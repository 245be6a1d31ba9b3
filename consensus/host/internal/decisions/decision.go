package decisions

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/store"
)

// BytesMax bounds an encoded decision, which is written in one batch.
const BytesMax = store.BatchBytesMax - 1<<20

// Decision is a decoded decision.
type Decision struct {
	wire.Decision
	Raw     []byte
	Decoded []*bodies.Body
	Learned bool // it came from a peer
	Resumed bool // it came from the store, since a crash kept it from being applied
}

// BodyHashes returns the hash of each body.
func (d *Decision) BodyHashes() (hashes []chain.Hash) {
	for _, b := range d.Decoded {
		hashes = append(hashes, b.Hash)
	}
	return hashes
}

// WithoutPayload returns the encoding of a decision with one body, up to its payload.
func (d *Decision) WithoutPayload() []byte {
	return slices.Clip(d.Raw[:len(d.Raw)-len(d.Decoded[0].Payload)])
}

// Range is the applied part of a log.
type Range struct {
	First, Last uint64
	Recent      []*Decision // up to Last, oldest first
}

// Find returns a recent decision, or nil.
func (r Range) Find(height uint64) *Decision {
	for _, d := range r.Recent {
		if d.Height == height {
			return d
		}
	}
	return nil
}

// Archive is host.Archive.
type Archive interface {
	Payload(ctx context.Context, height uint64) ([]byte, error)
}

// Reader reads stored decisions.
type Reader struct {
	Space   records.Space
	Archive Archive // if set, it has the payloads, and the log stores decisions without them
}

// Read returns an encoded decision, or an error that matches store.ErrNotFound if there is none.
func (r Reader) Read(ctx context.Context, height uint64) ([]byte, error) {
	raw, err := r.Space.Get(r.Space.Key(records.Decisions, height))
	if r.Archive != nil && errors.Is(err, store.ErrNotFound) {
		if raw, err = r.Space.Get(r.Space.Key(records.Proofs, height)); err == nil {
			var payload []byte
			if payload, err = r.Archive.Payload(ctx, height); err == nil && payload == nil {
				err = fmt.Errorf("the application's payload: %w", store.ErrNotFound)
			}
			raw = append(raw, payload...)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: reading decision %d: %w", r.Space.Protocol, height, err)
	}
	return raw, nil
}
