package blockapp

import (
	"fmt"
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
)

// Batch is the payload of a protocol with Traits.Merges. It is stored as a sequence of CBOR items.
type Batch struct {
	Slot chain.Slot // in which it was made
	Txs  [][]byte
}

const (
	ItemHeadBytes = 9       // at most, of the slot and of each transaction
	BatchTxsMax   = 1 << 14 // bounds what a batch of tiny items costs to decode
)

// Encode returns the payload.
func (b Batch) Encode() []byte {
	raw := cbor.AppendUint(nil, uint64(b.Slot))
	for _, tx := range b.Txs {
		raw = cbor.AppendBytes(raw, tx)
	}
	return raw
}

// DecodeBatch refuses a payload with more than txsMax transactions.
func DecodeBatch(raw []byte, txsMax int) (Batch, error) {
	r := cbor.NewReader("batch", raw)
	b := Batch{Slot: chain.Slot(r.Uint(math.MaxInt64))}
	for r.Err() == nil && len(r.Rest()) > 0 {
		if b.Txs = append(b.Txs, r.Bytes(chain.BodyBytesMax)); len(b.Txs) > txsMax {
			return Batch{}, fmt.Errorf("consensus: a batch has more than %d transactions", txsMax)
		}
	}
	return b, r.Err()
}

// BatchSlot returns the slot of an encoded batch. It accepts any bytes.
func BatchSlot(payload []byte) uint64 {
	r := cbor.NewReader("batch", payload)
	return r.Uint(math.MaxInt64)
}

// Merge returns one batch with all transactions of a decision, and the latest slot.
func Merge(payloads [][]byte, authors []int) Batch {
	var merged Batch
	var owners []int
	for i, payload := range payloads {
		if b, err := DecodeBatch(payload, BatchTxsMax); err == nil {
			merged = Batch{max(merged.Slot, b.Slot), append(merged.Txs, b.Txs...)}
			owners = append(owners, slices.Repeat(authors[i:i+1], len(b.Txs))...)
		}
	}
	merged.Txs = sharesFirst(merged.Txs, owners)
	return merged
}
