package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/store"
)

// legacySnapshot is how releases up to v0.2.0 stored App.Snapshot. In a manifest, Data is the hash of the parts.
type legacySnapshot struct {
	_     struct{} `cbor:",toarray"`
	Tip   []byte
	State []byte
	Data  []byte
}

// readLegacySnapshot returns such a snapshot and its tip, or first if there is none.
func readLegacySnapshot(space records.Space, first decisions.Tip) (at decisions.Tip, s consensus.Snapshot, _ error) {
	raw, err := space.Get(space.Key(records.LegacySnapshot))
	inParts := errors.Is(err, store.ErrNotFound)
	if inParts {
		raw, err = space.Get(space.Key(records.LegacyManifest))
	}
	if errors.Is(err, store.ErrNotFound) {
		return first, s, nil
	}
	var stored legacySnapshot
	if err == nil {
		err = chain.Unmarshal(raw, &stored)
	}
	if err == nil {
		at, err = decisions.DecodeTip(stored.Tip)
	}
	s = (consensus.Snapshot{Height: at.Height, State: stored.State, Data: stored.Data})
	if err != nil || !inParts {
		return at, s, err
	}
	var parts [][]byte
	for e, err := range space.Scan(space.Key(records.LegacyParts, at.Height), space.Key(records.LegacyParts, at.Height+1)) {
		if err != nil {
			return at, s, err
		}
		parts = append(parts, e.Value)
	}
	s.Data = slices.Concat(parts...)
	if hash := chain.HashOf(s.Data); !bytes.Equal(hash[:], stored.Data) {
		err = fmt.Errorf("%s: the stored snapshot of height %d is corrupt: its hash is %x, expected %x", space.Protocol, at.Height, hash[:], stored.Data)
	}
	return at, s, err
}

// dropLegacySnapshot deletes it, and the parts of one that a crash has interrupted.
func dropLegacySnapshot(ctx context.Context, space records.Space) error {
	for _, name := range []string{records.LegacySnapshot, records.LegacyManifest, records.LegacyParts} {
		if space.Has(name) {
			from, to := space.Section(name)
			if err := space.DeleteRange(ctx, from, to); err != nil {
				return err
			}
		}
	}
	return nil
}
