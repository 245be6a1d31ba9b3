package roundtrip

import (
	"bytes"
	"fmt"
	"reflect"
	"sync"

	fxamacker "github.com/fxamacker/cbor/v2"
)

// Codec encodes values as core deterministic CBOR, and decodes no other form of them. What it accepts
// is part of consensus, and must not change.
type Codec uint8

// The codecs. A value that both accept has the same bytes in both.
const (
	Plain  Codec = iota // forbids tags
	Tagged              // allows them, as a big.Int needs beyond 64 bits
)

// The modes of each codec. They are immutable, and making one costs as much as decoding a small value.
var (
	encModes = [...]func() (fxamacker.UserBufferEncMode, error){Plain: sync.OnceValues(Plain.encMode), Tagged: sync.OnceValues(Tagged.encMode)}
	decModes = [...]func() (fxamacker.DecMode, error){Plain: sync.OnceValues(Plain.decMode), Tagged: sync.OnceValues(Tagged.decMode)}
)

// Marshal returns the encoding of v, or an error if decoding would refuse or change the value.
func (c Codec) Marshal(v any) ([]byte, error) {
	value := reflect.Indirect(reflect.ValueOf(v))
	if value.Kind() == reflect.Interface {
		value = value.Elem()
	}
	if err := CheckValue(value, c.encode); err != nil {
		return nil, fmt.Errorf("%T: %w", v, err)
	}
	b, err := c.encode(v)
	if err != nil {
		return nil, err
	}
	mode, err := decModes[c]()
	if err != nil {
		return nil, err
	}
	if err := mode.Wellformed(b); err != nil {
		return nil, fmt.Errorf("%T could not be decoded again: %w", v, err)
	}
	return b, nil
}

// Unmarshal decodes b into what v points to. After an error that is unchanged.
func (c Codec) Unmarshal(b []byte, v any) error { return c.unmarshal(b, v, false) }

// UnmarshalStored is like Unmarshal, but b may lack the fields that have the tag `synod:"added"`. A value
// with such a field has two encodings, so never use this for bytes that are signed or hashed.
// It also applies [DropLocalZone], which Unmarshal must not: kvledger's Rules 0 replay with local times.
func (c Codec) UnmarshalStored(b []byte, v any) error { return c.unmarshal(b, v, true) }

func (c Codec) unmarshal(b []byte, v any, stored bool) error {
	target := reflect.ValueOf(v)
	if target.Kind() != reflect.Pointer || target.IsNil() {
		panic("chain: Unmarshal needs a pointer")
	}
	fresh := reflect.New(target.Type().Elem())
	if err := c.decode(b, fresh.Interface(), stored); err != nil {
		return err
	}
	if stored {
		if err := DropLocalZone(fresh.Elem()); err != nil {
			return err
		}
	}
	target.Elem().Set(fresh.Elem())
	return nil
}

func (c Codec) encode(v any) (_ []byte, err error) {
	defer explainPanic(v, &err)
	mode, err := encModes[c]()
	if err != nil {
		return nil, err
	}
	return mode.Marshal(v)
}

// decode fills the zero value that v points to.
func (c Codec) decode(b []byte, v any, mayLackAdded bool) (err error) {
	defer explainPanic(v, &err)
	mode, err := decModes[c]()
	if err != nil {
		return err
	}
	if err := mode.Unmarshal(b, v); err != nil {
		return err
	}
	return c.checkCanonical(b, v, mayLackAdded)
}

// scratch has the buffers of checkCanonical, which would otherwise copy each value once more.
var scratch = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// checkCanonical fails unless b is the encoding of v.
func (c Codec) checkCanonical(b []byte, v any, mayLackAdded bool) error {
	mode, err := encModes[c]()
	if err != nil {
		return err
	}
	again := scratch.Get().(*bytes.Buffer)
	defer scratch.Put(again)
	again.Reset()
	if err := mode.MarshalToBuffer(v, again); err != nil {
		return err
	}
	if bytes.Equal(again.Bytes(), b) {
		return nil
	}
	if mayLackAdded && lacksOnlyAdded(reflect.TypeOf(v), b, again.Bytes()) {
		return nil
	}
	return fmt.Errorf("%T: another encoding of the same value", v)
}

func (c Codec) tags() fxamacker.TagsMode {
	if c == Tagged {
		return fxamacker.TagsAllowed
	}
	return fxamacker.TagsForbidden
}

func (c Codec) encMode() (fxamacker.UserBufferEncMode, error) {
	o := fxamacker.CoreDetEncOptions()
	o.NilContainers = fxamacker.NilContainerAsEmpty
	o.TagsMd = c.tags()
	return o.UserBufferEncMode()
}

func (c Codec) decMode() (fxamacker.DecMode, error) {
	return fxamacker.DecOptions{
		DupMapKey: fxamacker.DupMapKeyEnforcedAPF, IndefLength: fxamacker.IndefLengthForbidden, TagsMd: c.tags(),
		ExtraReturnErrors: fxamacker.ExtraDecErrorUnknownField, MaxNestedLevels: 16, MaxArrayElements: 1 << 16, MaxMapPairs: 1 << 16,
	}.DecMode()
}
