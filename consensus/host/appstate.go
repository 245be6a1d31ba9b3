package host

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/store"
)

const statePartBytes = 4 << 20

// appState is a stored snapshot with its tip. In a manifest, Data is the hash of the parts.
type appState struct {
	_     struct{} `cbor:",toarray"`
	Tip   []byte
	State []byte
	Data  []byte
}

func (h *runner) planSnapshot(ctx context.Context) error {
	every := uint64(h.config.SnapshotEvery)
	_, persistent := h.config.App.(Persistent) // its replay needs the members of a height after the snapshot
	due := h.tip.height/every > h.history.snapshotAt/every || persistent && h.tip.start-1 > h.history.snapshotAt
	if !due || !h.app.free() {
		return nil
	}
	if h.tip.height < h.resumed {
		return h.storeEpochTip(ctx)
	}
	at, old := h.tip, h.history.parts
	h.app.start("the application to take a snapshot", func(ctx context.Context) (jobResult, error) {
		s, err := h.config.App.Snapshot(ctx)
		if err != nil {
			return nil, err
		}
		last, parts, err := h.stageAppState(ctx, at, s, old)
		if err == nil {
			_, err = h.config.Store.Apply(ctx, last, store.Queued)
		}
		return func(context.Context) error {
			h.history.snapshotAt, h.history.parts = at.height, parts
			return nil
		}, err
	})
	return nil
}

// stageAppState writes the parts of a large snapshot. It returns their keys, and the batch that
// replaces the previous snapshot, whose parts are old.
func (d *factDriver) stageAppState(ctx context.Context, at tip, s consensus.Snapshot, old [][]byte) (last *store.Batch, parts [][]byte, _ error) {
	keys, name, other := keyspace(d.name), stateKey, manifestKey
	if len(s.Data) > statePartBytes {
		for part := range slices.Chunk(s.Data, statePartBytes) {
			key, b := binary.BigEndian.AppendUint32(keys.key(statePartKeys, at.height), uint32(len(parts))), new(store.Batch)
			b.Put(key, part)
			if _, err := d.config.Store.Apply(ctx, b, store.Queued); err != nil {
				return nil, nil, err
			}
			parts = append(parts, key)
		}
		hash := chain.HashOf(s.Data)
		name, other, s.Data = other, name, hash[:]
	}
	record, err := at.bytes()
	if err != nil {
		return nil, nil, err
	}
	raw, err := chain.Marshal(appState{Tip: record, State: s.State, Data: s.Data})
	last = new(store.Batch)
	last.PutShared(keys.key(name), raw)
	last.Delete(keys.key(other))
	for _, key := range old {
		if _, rewritten := slices.BinarySearchFunc(parts, key, bytes.Compare); !rewritten { // after a crash at this height
			last.Delete(key)
		}
	}
	return last, parts, err
}

// loadAppState returns the last snapshot and its tip, or first if there is none.
func (h *runner) loadAppState(first tip) (at tip, s consensus.Snapshot, _ error) {
	raw, err := h.config.Store.Get(h.keys.key(stateKey))
	inParts := errors.Is(err, store.ErrNotFound)
	if inParts {
		raw, err = h.config.Store.Get(h.keys.key(manifestKey))
	}
	if errors.Is(err, store.ErrNotFound) {
		_, err := h.loadParts(0)
		return first, s, err
	}
	var stored appState
	if err == nil {
		err = chain.Unmarshal(raw, &stored)
	}
	if err == nil {
		at, err = decodeTip(stored.Tip)
	}
	if err != nil {
		return at, s, err
	}
	data, err := h.loadParts(at.height)
	if !inParts {
		data = stored.Data
	} else if hash := chain.HashOf(data); err == nil && !bytes.Equal(hash[:], stored.Data) {
		err = fmt.Errorf("%s: the stored snapshot of height %d is corrupt: its hash is %x, expected %x", h.name, at.height, hash[:], stored.Data)
	}
	h.history.snapshotAt = at.height
	return at, consensus.Snapshot{Height: at.height, State: stored.State, Data: data}, err
}

// loadParts returns the joined parts of a height. It notes the keys of all parts, including those
// of a snapshot that a crash interrupted, for the next snapshot to delete.
func (h *runner) loadParts(height uint64) ([]byte, error) {
	var parts [][]byte
	h.history.parts = nil
	for e, err := range h.config.Store.Scan(h.keys.section(statePartKeys)) {
		if err != nil {
			return nil, err
		}
		h.history.parts = append(h.history.parts, e.Key)
		if bytes.HasPrefix(e.Key, h.keys.key(statePartKeys, height)) {
			parts = append(parts, e.Value)
		}
	}
	return slices.Concat(parts...), nil
}
