package abci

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
	stateFields   state
	blockFields   block
	blockIDFields blockID
)

func (s state) MarshalCBOR() ([]byte, error) {
	raw := encode(stateFields(s))
	if s.Version < 2 {
		raw = dropLast(raw, encode(s.Extra)...)
	}
	if s.Version < 1 {
		raw = dropLast(raw, cborZero)
	}
	return raw, nil
}

func (s *state) UnmarshalCBOR(raw []byte) error {
	raw = restoreLast(raw, stateFieldsV0, cborZero)
	raw = restoreLast(raw, stateFieldsV0+1, encode(stateExtra{})...)
	return chain.Unmarshal(raw, (*stateFields)(s))
}

func (b block) MarshalCBOR() ([]byte, error) {
	raw := encode(blockFields(b))
	for range newestVersion - b.version() {
		raw = dropLast(raw, cborNull)
	}
	return raw, nil
}

func (b *block) UnmarshalCBOR(raw []byte) error {
	raw = restoreLast(raw, blockFieldsV0, cborNull)
	raw = restoreLast(raw, blockFieldsV0+1, cborNull)
	return chain.Unmarshal(raw, (*blockFields)(b))
}

func (id blockID) MarshalCBOR() ([]byte, error) {
	raw := encode(blockIDFields(id))
	if !id.isHeader() {
		raw = dropLast(raw, encode(id.Payload)...)
	}
	return raw, nil
}

func (id *blockID) UnmarshalCBOR(raw []byte) error {
	raw = restoreLast(raw, blockIDFieldsV1, encode(chain.Hash{})...)
	return chain.Unmarshal(raw, (*blockIDFields)(id))
}
