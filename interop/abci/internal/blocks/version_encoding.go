package blocks

import (
	"slices"

	"github.com/synodkit/synod/chain"
)

// A record lacks the fields of later versions, so that its bytes and its hash stay the same.

const (
	cborZero, cborNull, cborArray = 0x00, 0xf6, 0x80

	blockFieldsV0, stateFieldsV0, blockIDFieldsV1 = 6, 15, 4
)

// dropLast removes the last element, whose encoding is given, from a short CBOR array in place.
func dropLast(array []byte, last ...byte) []byte {
	array[0]--
	return array[:len(array)-len(last)]
}

// restoreLast undoes dropLast if the array has so many elements.
func restoreLast(array []byte, elements byte, last ...byte) []byte {
	if len(array) == 0 || array[0] != cborArray+elements {
		return array
	}
	return slices.Concat([]byte{array[0] + 1}, array[1:], last)
}

// These are the records without the methods below.
type (
	stateFields   State
	blockFields   Block
	blockIDFields BlockID
)

func (s State) MarshalCBOR() ([]byte, error) {
	raw := Encode(stateFields(s))
	if s.Version < 2 {
		raw = dropLast(raw, Encode(s.Extra)...)
	}
	if s.Version < 1 {
		raw = dropLast(raw, cborZero)
	}
	return raw, nil
}

func (s *State) UnmarshalCBOR(raw []byte) error {
	raw = restoreLast(raw, stateFieldsV0, cborZero)
	raw = restoreLast(raw, stateFieldsV0+1, Encode(StateExtra{})...)
	return chain.Unmarshal(raw, (*stateFields)(s))
}

func (b Block) MarshalCBOR() ([]byte, error) {
	raw := Encode(blockFields(b))
	for range NewestVersion - b.Version() {
		raw = dropLast(raw, cborNull)
	}
	return raw, nil
}

func (b *Block) UnmarshalCBOR(raw []byte) error {
	raw = restoreLast(raw, blockFieldsV0, cborNull)
	raw = restoreLast(raw, blockFieldsV0+1, cborNull)
	return chain.Unmarshal(raw, (*blockFields)(b))
}

func (id BlockID) MarshalCBOR() ([]byte, error) {
	raw := Encode(blockIDFields(id))
	if !id.IsHeader() {
		raw = dropLast(raw, Encode(id.Payload)...)
	}
	return raw, nil
}

func (id *BlockID) UnmarshalCBOR(raw []byte) error {
	raw = restoreLast(raw, blockIDFieldsV1, Encode(chain.Hash{})...)
	return chain.Unmarshal(raw, (*blockIDFields)(id))
}
