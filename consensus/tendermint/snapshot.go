package tendermint

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/store"
)

// A store has a snapshot under keySnapshot, or under keyManifest if it is larger than one part.
const (
	keySnapshot = "tendermint/snapshot"
	keyManifest = "tendermint/manifest"
	keyPart     = "tendermint/part/"
	partBytes   = 4 << 20
)

// snapshot is the application's state with the tip it belongs to. In a manifest, Data is the hash
// of the data, which is stored in parts.
type snapshot struct {
	_     struct{} `cbor:",toarray"`
	Tip   []byte
	State []byte
	Data  []byte
}

func partPrefix(h Height) []byte { return binary.BigEndian.AppendUint64([]byte(keyPart), uint64(h)) }

// snapshot stores the application's state at the height that was just applied. The parts are
// written first, and one last batch replaces the previous snapshot.
func (h *host) snapshot(ctx context.Context, tip []byte) error {
	s, err := h.config.App.Snapshot(ctx)
	if err != nil {
		return err
	}
	var last store.Batch
	for _, key := range h.parts {
		last.Delete(key)
	}
	h.parts = nil
	key, other := keySnapshot, keyManifest
	if len(s.Data) > partBytes {
		if err := h.storeParts(ctx, s.Data); err != nil {
			return err
		}
		hash := chain.HashOf(s.Data)
		key, other, s.Data = other, key, hash[:]
	}
	raw, err := chain.Marshal(snapshot{Tip: tip, State: s.State, Data: s.Data})
	if err != nil {
		return err
	}
	last.PutShared([]byte(key), raw)
	last.Delete([]byte(other))
	h.snapshotAt = h.tip.height
	_, err = h.config.Store.Apply(ctx, &last, store.Queued)
	return err
}

func (h *host) storeParts(ctx context.Context, data []byte) error {
	for part := range slices.Chunk(data, partBytes) {
		key := binary.BigEndian.AppendUint32(partPrefix(h.tip.height), uint32(len(h.parts)))
		h.parts = append(h.parts, key)
		var b store.Batch
		b.Put(key, part)
		if _, err := h.config.Store.Apply(ctx, &b, store.Queued); err != nil {
			return err
		}
	}
	return nil
}

// restoreSnapshot gives the application its last snapshot and returns the tip of that. Without a
// snapshot it returns first.
func (h *host) restoreSnapshot(ctx context.Context, first tip) (tip, error) {
	raw, err := h.config.Store.Get([]byte(keySnapshot))
	inParts := errors.Is(err, store.ErrNotFound)
	if inParts {
		raw, err = h.config.Store.Get([]byte(keyManifest))
	}
	if errors.Is(err, store.ErrNotFound) {
		_, err := h.loadParts(0)
		return first, err
	}
	if err != nil {
		return tip{}, err
	}
	var s snapshot
	if err := chain.Unmarshal(raw, &s); err != nil {
		return tip{}, err
	}
	at, err := decodeTip(s.Tip)
	if err != nil {
		return tip{}, err
	}
	data, err := h.loadParts(at.height)
	if err != nil {
		return tip{}, err
	}
	if inParts {
		if hash := chain.HashOf(data); !bytes.Equal(hash[:], s.Data) {
			return tip{}, fmt.Errorf("tendermint: the stored snapshot of height %d is corrupt: its hash is %x, expected %x", at.height, hash[:], s.Data)
		}
		s.Data = data
	}
	h.snapshotAt = at.height
	return at, h.config.App.Restore(ctx, consensus.Snapshot{Height: uint64(at.height), State: s.State, Data: s.Data})
}

// loadParts returns the joined parts of a height. It notes the keys of all parts, including those
// of a snapshot that a crash interrupted, for the next snapshot to delete.
func (h *host) loadParts(at Height) ([]byte, error) {
	var parts [][]byte
	for e, err := range h.config.Store.Scan(partPrefix(0), partPrefix(math.MaxUint64)) {
		if err != nil {
			return nil, err
		}
		h.parts = append(h.parts, e.Key)
		if bytes.HasPrefix(e.Key, partPrefix(at)) {
			parts = append(parts, e.Value)
		}
	}
	return slices.Concat(parts...), nil
}
