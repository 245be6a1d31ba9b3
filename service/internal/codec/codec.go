package codec

import (
	"fmt"
	"math"
	"reflect"

	fxamacker "github.com/fxamacker/cbor/v2"

	"github.com/synodkit/synod/internal/roundtrip"
)

// library is the CBOR library with this package's options.
type library struct {
	encoder fxamacker.EncMode
	decoder fxamacker.DecMode
}

// Codec encodes values of one type in the plain form. Equal values get equal bytes.
type Codec[T any] struct{ library }

// New returns the codec of T, or an error that names the part of T that cannot be encoded.
func New[T any]() (Codec[T], error) {
	l, err := newLibrary(reflect.TypeFor[T]())
	return Codec[T]{l}, err
}

func newLibrary(t reflect.Type) (l library, err error) {
	if err := roundtrip.CheckType(t); err != nil {
		return l, fmt.Errorf("type %v cannot be encoded: %w", t, err)
	}
	options := fxamacker.CoreDetEncOptions()
	options.Time = fxamacker.TimeRFC3339Nano
	if l.encoder, err = options.EncMode(); err != nil {
		return l, err
	}
	l.decoder, err = fxamacker.DecOptions{
		MaxNestedLevels: math.MaxUint16, MaxArrayElements: math.MaxInt32, MaxMapPairs: math.MaxInt32,
		UTF8: fxamacker.UTF8DecodeInvalid, // a Go string may hold any bytes
	}.DecMode()
	return l, err
}

// Encode returns the bytes of v.
func (c Codec[T]) Encode(v T) ([]byte, error) { return c.encoder.Marshal(&v) }

// Decode returns a value that shares no memory with b.
func (c Codec[T]) Decode(b []byte) (v T, err error) {
	err = c.decoder.Unmarshal(b, &v)
	return v, err
}

// Schema analyses T.
func (c Codec[T]) Schema() *Schema { return newSchema(reflect.TypeFor[T](), c.library) }

func (l library) marshal(v reflect.Value) (_ []byte, err error) {
	defer catch("encoder", &err)
	if v.CanAddr() {
		v = v.Addr()
	}
	return l.encoder.Marshal(v.Interface())
}

func (l library) unmarshal(raw []byte, pointer any) (err error) {
	defer catch("decoder", &err)
	return l.decoder.Unmarshal(raw, pointer)
}

// roundTrip returns the plain form of a value, and what that decodes to. After an error both are zero.
func (l library) roundTrip(v reflect.Value) ([]byte, reflect.Value) {
	decoded := reflect.New(v.Type())
	if raw, err := l.marshal(v); err == nil && l.unmarshal(raw, decoded.Interface()) == nil {
		return raw, decoded.Elem()
	}
	return nil, reflect.Value{}
}

func catch(who string, err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("the %s panicked: %v", who, r)
	}
}
