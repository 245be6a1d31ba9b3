package chain

import (
	"bytes"
	"fmt"
	"reflect"

	fxamacker "github.com/fxamacker/cbor/v2"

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
	value := reflect.Indirect(reflect.ValueOf(v))
	if value.Kind() == reflect.Interface {
		value = value.Elem()
	}
	if err := roundtrip.CheckValue(value, encodeValue); err != nil {
		return nil, fmt.Errorf("%w: %T: %w", ErrEncoding, v, err)
	}
	b, err := encodeValue(v)
	if err != nil {
		return nil, err
	}
	mode, err := decMode()
	if err != nil {
		return nil, err
	}
	if err := mode.Wellformed(b); err != nil {
		return nil, fmt.Errorf("%w: %T could not be decoded again: %w", ErrEncoding, v, err)
	}
	return b, nil
}

func encodeValue(v any) (_ []byte, err error) {
	defer explainPanic(v, &err)
	mode, err := encMode()
	if err != nil {
		return nil, err
	}
	b, err := mode.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrEncoding, err)
	}
	return b, nil
}

// Unmarshal decodes b into what v points to and accepts only what [Marshal] gives for the result: other forms of the same
// value, bytes after the end, missing, unknown and doubled fields are refused. On an error *v is as before. Nothing of the
// result aliases b. The caller bounds len(b); arrays and maps hold at most 65,536 elements, nested 16 deep. A null for a
// pointer is nil: check it.
func Unmarshal(b []byte, v any) (err error) {
	target := reflect.ValueOf(v)
	if target.Kind() != reflect.Pointer || target.IsNil() {
		panic("chain: Unmarshal needs a pointer")
	}
	defer explainPanic(v, &err)
	mode, err := decMode()
	if err != nil {
		return err
	}
	fresh := reflect.New(target.Type().Elem())
	if err := mode.Unmarshal(b, fresh.Interface()); err != nil {
		return fmt.Errorf("%w: %w", ErrEncoding, err)
	}
	again, err := encodeValue(fresh.Interface())
	if err != nil {
		return err
	}
	if !bytes.Equal(again, b) {
		return fmt.Errorf("%w: %T: another encoding of the same value", ErrEncoding, v)
	}
	target.Elem().Set(fresh.Elem())
	return nil
}

func encMode() (fxamacker.EncMode, error) {
	o := fxamacker.CoreDetEncOptions()
	o.NilContainers = fxamacker.NilContainerAsEmpty
	o.TagsMd = fxamacker.TagsForbidden
	return o.EncMode()
}

func decMode() (fxamacker.DecMode, error) {
	return fxamacker.DecOptions{
		DupMapKey: fxamacker.DupMapKeyEnforcedAPF, IndefLength: fxamacker.IndefLengthForbidden, TagsMd: fxamacker.TagsForbidden,
		ExtraReturnErrors: fxamacker.ExtraDecErrorUnknownField, MaxNestedLevels: 16, MaxArrayElements: 1 << 16, MaxMapPairs: 1 << 16,
	}.DecMode()
}
