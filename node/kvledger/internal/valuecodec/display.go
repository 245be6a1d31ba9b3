package valuecodec

import (
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"time"

	fxamacker "github.com/fxamacker/cbor/v2"

	"github.com/synodkit/synod/internal/roundtrip"
)

// Display is like JSON for a value that the codec has decoded, but gives a string for each part that JSON
// cannot hold. One sender's value then changes the form of no other field or entry.
//
//	a time outside the years 0 to 9999   "unix:1800000000000", which no reader takes for milliseconds
//	a float that is not finite           "NaN", "+Inf" or "-Inf"
//	any other part that fails            its CBOR in diagnostic notation
func Display(v any) ([]byte, error) {
	if text, err := tryJSON(v); err == nil {
		return text, nil
	}
	return jsonv2.Marshal(v, json.DefaultOptionsV1(), json.CallMethodsWithLegacySemantics(false),
		jsonv2.WithMarshalers(jsonv2.MarshalToFunc(displayPart)))
}

// HasJSON reports whether JSON can encode what v points to.
func HasJSON(v any) bool {
	_, err := tryJSON(v)
	return err == nil
}

// tryJSON turns a panic of the application's own method into an error.
func tryJSON(v any) (_ []byte, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the encoder of %T panicked: %v", v, p)
		}
	}()
	return JSON(v)
}

// displayPart gets a pointer to each part of a value. errors.ErrUnsupported leaves the part to the library.
func displayPart(e *jsontext.Encoder, pointer any) error {
	v := reflect.ValueOf(pointer).Elem()
	if v.Kind() == reflect.Map {
		if text, err := tryJSON(pointer); err == nil { // JSON knows which methods of its keys to call
			return e.WriteValue(text)
		}
	}
	if !mayFailItself(v) || HasJSON(pointer) {
		return errors.ErrUnsupported
	}
	if at, ok := pointer.(*time.Time); ok {
		return e.WriteToken(jsontext.String(fmt.Sprint("unix:", at.Unix())))
	}
	if v.CanFloat() && (math.IsNaN(v.Float()) || math.IsInf(v.Float(), 0)) {
		return e.WriteToken(jsontext.String(strconv.FormatFloat(v.Float(), 'g', -1, 64)))
	}
	raw, err := roundtrip.Tagged.Marshal(pointer)
	if err != nil {
		return err
	}
	notation, _ := fxamacker.Diagnose(raw) // the codec wrote it
	return e.WriteToken(jsontext.String(notation))
}

// mayFailItself reports whether a value can lack a JSON form although all its parts have one.
func mayFailItself(v reflect.Value) bool {
	switch v.Addr().Interface().(type) {
	case json.Marshaler, jsonv2.MarshalerTo, encoding.TextMarshaler:
		return true
	}
	return v.CanFloat() || v.Kind() == reflect.Map && !isName(v.Type().Key())
}

// isName reports whether a type can be the name of an object's member.
func isName(t reflect.Type) bool {
	if reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]()) { // its JSON need not be a string
		return false
	}
	zero := reflect.Zero(t)
	return t.Kind() == reflect.String || zero.CanInt() || zero.CanUint() || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}
