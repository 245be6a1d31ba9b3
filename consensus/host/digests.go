package host

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// storeDigests adds the tip's height and the recent state digests to b. A speculative body commits to
// a state below the tip, which a restart from a snapshot or a Persistent application does not replay.
func (h *runner) storeDigests(b *store.Batch) {
	if !h.commitsToOlderStates() {
		return
	}
	raw := binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(h.states)*len(chain.Hash{})), h.tip.height)
	for _, digest := range h.states {
		raw = append(raw, digest[:]...)
	}
	b.PutShared(h.keys.key(digestsKey), raw)
}

// loadDigests restores them, unless the tip has since jumped to a peer's snapshot or a checkpoint.
func (h *runner) loadDigests() error {
	const size = len(chain.Hash{})
	raw, err := h.config.Store.Get(h.keys.key(digestsKey))
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return fmt.Errorf("reading %s: %w", h.keys.key(digestsKey), err)
	}
	raw, current := bytes.CutPrefix(raw, binary.BigEndian.AppendUint64(nil, h.tip.height))
	if !current {
		return nil
	}
	if len(raw)%size != 0 || !bytes.HasSuffix(raw, h.tip.state[:]) {
		return fmt.Errorf("%s is corrupt: its %d bytes are no list that ends with the tip's digest", h.keys.key(digestsKey), len(raw))
	}
	h.states = nil
	for digest := range slices.Chunk(raw, size) {
		h.states = append(h.states, chain.Hash(digest))
	}
	return nil
}
