package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/store"
)

const (
	slotsKey = "testnet/slots"
	endsKey  = disk.Prefix + "t" // its value ends with the hash of the genesis
	finalKey = disk.Prefix + "f"
)

// slots is what dates the blocks of a checkpoint, which holds no genesis.
type slots struct {
	_      struct{} `cbor:",toarray"`
	Start  int64    // in Unix nanoseconds
	Length time.Duration
}

// RecordSlots lets [ReadLastBlock] date the blocks of a store and of its checkpoints.
func RecordSlots(ctx context.Context, st store.Store, g chain.Genesis) error {
	if _, err := st.Get([]byte(slotsKey)); !errors.Is(err, store.ErrNotFound) {
		return err
	}
	raw, err := chain.Marshal(slots{Start: g.Start.UnixNano(), Length: g.SlotLength})
	if err != nil {
		return err
	}
	b := new(store.Batch)
	b.Put([]byte(slotsKey), raw)
	ticket, err := st.Apply(ctx, b, store.Visible)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

// LastBlock is the newest block of a store. Under Gasper and GRANDPA it is the newest final one, if there is any.
type LastBlock struct {
	Height uint64     `json:"height"`
	Hash   chain.Hash `json:"hash"`
	Slot   uint64     `json:"slot"`
	Time   time.Time  `json:"time,omitzero"` // zero without RecordSlots
}

// String returns the block in words.
func (b LastBlock) String() string {
	text := fmt.Sprintf("block %d, hash %v, slot %d", b.Height, b.Hash, b.Slot)
	if !b.Time.IsZero() {
		text += ", " + b.Time.Format(time.RFC3339)
	}
	return text
}

// DescribesLastBlock reports whether [ReadLastBlock] reads a key.
func DescribesLastBlock(key []byte) bool {
	return slices.Contains([]string{slotsKey, endsKey, finalKey}, string(key))
}

// ReadLastBlock returns nil if the store has no chain that it can read.
func ReadLastBlock(st store.Store) *LastBlock {
	stored := disk.Chain{Store: st}
	raw, _ := st.Get([]byte(endsKey)) // Ends reads it again
	copy(stored.Genesis[:], raw[max(0, len(raw)-len(stored.Genesis)):])
	ends, found, _ := stored.Ends()
	if !found {
		return nil
	}
	last := ends.Tip
	if final, found, _ := stored.Finalized(); found {
		last = final
	}
	b := &LastBlock{Height: uint64(last.BlockNo), Hash: last.Point.Hash, Slot: uint64(last.Point.Slot)}
	var s slots
	if raw, err := st.Get([]byte(slotsKey)); err == nil && chain.Unmarshal(raw, &s) == nil {
		b.Time = time.Unix(0, s.Start).Add(time.Duration(b.Slot) * s.Length).UTC()
	}
	return b
}
