package hosted

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/store"
)

// refusedKey holds the hash of the checked block at which this member last stopped.
func (m *machine) refusedKey() []byte { return []byte("order/" + m.name + "/refused") }

// markedKey holds the index of the first marker that this member has applied. Stores of v0.3.0 and earlier lack it.
func (m *machine) markedKey() []byte { return []byte("order/" + m.name + "/marked") }

// alwaysChecked reports whether every leader of this protocol checks its blocks. Only those of v0.1.0 do not.
func (m *machine) alwaysChecked() bool { return m.name != "raft" }

// refuse returns ErrDiverged if the leader has checked a block that our ledger refuses, and nil if
// the block is to be skipped. The verdict is stored, since a restart may not replay the marker.
func (m *machine) refuse(ctx context.Context, h *chain.Header, cause error) error {
	block := h.Hash()
	if m.checked > 0 || m.alwaysChecked() {
		return errors.Join(ledgerDiffers(cause), m.storeRefusal(ctx, block))
	}
	refused, err := m.record(m.refusedKey())
	if err != nil {
		return err
	}
	if bytes.Equal(refused, block[:]) {
		return ledgerDiffers(cause)
	}
	marked, err := m.record(m.markedKey())
	if err != nil {
		return err
	}
	if first, _ := binary.Uvarint(marked); first == 0 || m.unknown < first {
		return nil
	}
	// The snapshot may hide a marker, so only another member's chain shows whether the block counts.
	m.chain.Warn(ctx, node.PeerEvent{
		Kind: node.Disagreed, Err: fmt.Errorf("hosted: waiting for a peer that has block %d: %w", h.BlockNo(), ledgerDiffers(cause)),
	})
	return m.gap.Close(ctx, h.BlockNo())
}

// noteMarker fills markedKey. That is durable before any snapshot which hides the marker.
func (m *machine) noteMarker(ctx context.Context, at uint64) error {
	if m.Store == nil || m.alwaysChecked() {
		return nil
	}
	if marked, err := m.record(m.markedKey()); marked != nil || err != nil {
		return err
	}
	var b store.Batch
	b.Put(m.markedKey(), binary.AppendUvarint(nil, at))
	_, err := m.Store.Apply(ctx, &b, store.Queued)
	return err
}

// record returns nil if a key has no value.
func (m *machine) record(key []byte) ([]byte, error) {
	if m.Store == nil {
		return nil, nil
	}
	value, err := m.Store.Get(key)
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil
	}
	return value, err
}

func (m *machine) storeRefusal(ctx context.Context, block chain.Hash) error {
	if m.Store == nil {
		return nil
	}
	var b store.Batch
	b.Put(m.refusedKey(), block[:])
	ticket, err := m.Store.Apply(ctx, &b, store.Durable)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

func ledgerDiffers(cause error) error {
	if !errors.Is(cause, node.ErrDiverged) { // chain selection may refuse a block that the ledger has just executed
		cause = fmt.Errorf("%w: %w", node.ErrDiverged, cause)
	}
	return fmt.Errorf("%w; restart it with the leader's version of the ledger", cause)
}
