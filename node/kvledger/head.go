package kvledger

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
)

// head describes the block that led to a state. It is stored as an array of its fields.
type head struct {
	Height    chain.BlockNo
	Time      int64 // Unix seconds
	Version   uint32
	UpgradeAt chain.BlockNo
	Results   chain.Hash // of the receipts, so that nodes that differ only in those differ in the root
	Rules     level      // left out if it is 0, so that such chains keep their roots
	Unset     bool       // the version has its Rules only from the genesis; left out if it is false
}

// The numbers of items of a head, by its last field.
const (
	itemsToResults = 5
	itemsToRules   = 6
	itemsToUnset   = 7
)

// MarshalCBOR implements the CBOR library's Marshaler.
func (h head) MarshalCBOR() ([]byte, error) {
	items := itemsToResults
	if h.Unset {
		items = itemsToUnset
	} else if h.Rules > 0 {
		items = itemsToRules
	}
	b := cbor.AppendArray(nil, items)
	b = cbor.AppendUint(b, uint64(h.Height))
	b = cbor.AppendInt(b, h.Time)
	b = cbor.AppendUint(b, uint64(h.Version))
	b = cbor.AppendUint(b, uint64(h.UpgradeAt))
	b = cbor.AppendBytes(b, h.Results[:])
	if items >= itemsToRules {
		b = cbor.AppendUint(b, uint64(h.Rules))
	}
	if items == itemsToUnset {
		b = cbor.AppendUint(b, 1)
	}
	return b, nil
}

// UnmarshalCBOR implements the CBOR library's Unmarshaler.
func (h *head) UnmarshalCBOR(raw []byte) error {
	r := cbor.NewReader("head", raw)
	items := r.List(itemsToUnset, 1)
	cbor.SetUint(&r, &h.Height)
	h.Time = r.Int()
	cbor.SetUint(&r, &h.Version)
	cbor.SetUint(&r, &h.UpgradeAt)
	r.Fixed(h.Results[:])
	if items >= itemsToRules {
		h.Rules = level(r.Uint(uint64(levelMax)))
	}
	if items == itemsToUnset {
		h.Unset = r.Uint(1) == 1
	}
	return r.End()
}
