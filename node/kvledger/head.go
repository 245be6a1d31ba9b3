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
}

const headItems = 6

// MarshalCBOR implements the CBOR library's Marshaler.
func (h head) MarshalCBOR() ([]byte, error) {
	items := headItems
	if h.Rules == 0 {
		items--
	}
	b := cbor.AppendArray(nil, items)
	b = cbor.AppendUint(b, uint64(h.Height))
	b = cbor.AppendInt(b, h.Time)
	b = cbor.AppendUint(b, uint64(h.Version))
	b = cbor.AppendUint(b, uint64(h.UpgradeAt))
	b = cbor.AppendBytes(b, h.Results[:])
	if items == headItems {
		b = cbor.AppendUint(b, uint64(h.Rules))
	}
	return b, nil
}

// UnmarshalCBOR implements the CBOR library's Unmarshaler.
func (h *head) UnmarshalCBOR(raw []byte) error {
	r := cbor.NewReader("head", raw)
	items := r.List(headItems, 1)
	cbor.SetUint(&r, &h.Height)
	h.Time = r.Int()
	cbor.SetUint(&r, &h.Version)
	cbor.SetUint(&r, &h.UpgradeAt)
	r.Fixed(h.Results[:])
	if items == headItems {
		h.Rules = level(r.Uint(uint64(levelMax)))
	}
	return r.End()
}
