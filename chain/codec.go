package chain

import (
	"fmt"

	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/internal/roundtrip"
)

// Errors of decoding. Both are wrapped with what was being decoded.
var (
	ErrEncoding = cbor.ErrEncoding
	ErrTooLong  = cbor.ErrTooLong
)

// Marshal is the canonical encoding of v: core deterministic CBOR, no tags, nil slices and maps as empty ones. Structs become
// arrays with the field tag `cbor:",toarray"`, as the messages of this module do, or maps.
//
// Marshal returns [ErrEncoding] for a value that [Unmarshal] would refuse or change: one over its
// limits, a string that is not UTF-8, a big.Int beyond 64 bits, a time with a fraction of a second, a
// struct with only unexported fields, a field of an interface type with methods, map keys or fields that
// share an encoded key, an embedded big.Int, or fields beside an embedded type that encodes itself.
// Time zones, unexported, shadowed and ambiguous fields and the Go type of a value in an empty interface
// are not stored. A type with its own MarshalCBOR or MarshalBinary answers for its round trip.
func Marshal(v any) ([]byte, error) {
	b, err := roundtrip.Plain.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrEncoding, err)
	}
	return b, nil
}

// Unmarshal decodes b into what v points to and accepts only what [Marshal] gives for the result: other forms of the same
// value, bytes after the end, missing, unknown and doubled fields are refused. On an error *v is as before. Nothing of the
// result aliases b. The caller bounds len(b); arrays and maps hold at most 65,536 elements, nested 16 deep. A null for a
// pointer is nil: check it. Times are in UTC, except that an embedded time.Time keeps its stored offset or zone.
//
// As the one exception, b may lack a field that a later release has added to a type that programs store, such as
// light.Trust. Compare b with the result of Marshal if such a value is signed or hashed.
func Unmarshal(b []byte, v any) (err error) {
	if err := roundtrip.Plain.UnmarshalStored(b, v); err != nil {
		return fmt.Errorf("%w: %w", ErrEncoding, err)
	}
	return nil
}
