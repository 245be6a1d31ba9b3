package kvledger

import (
	"encoding"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger/internal/valuecodec"
)

// parseText sets an addressable value from a flag or a query. Strings stand for themselves, bytes are
// hexadecimal, and a type without a text form of its own is JSON.
func parseText(text string, v reflect.Value) error {
	switch own, ok := v.Addr().Interface().(textual); {
	case ok:
		return own.UnmarshalText([]byte(text))
	case v.Kind() == reflect.String:
		v.SetString(text)
		return nil
	case isBytes(v.Type()):
		return parseBytes(text, v)
	case !json.Valid([]byte(text)):
		return fmt.Errorf("%.80q: want a %v as JSON", text, v.Type())
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(v.Addr().Interface())
}

func parseBytes(text string, v reflect.Value) error {
	raw, err := hex.DecodeString(text)
	switch {
	case err != nil:
		return fmt.Errorf("%.80q: want pairs of hexadecimal digits", text)
	case v.Kind() == reflect.Slice:
		v.SetBytes(raw)
	case len(raw) != v.Len():
		return fmt.Errorf("%.80q has %d bytes, want %d", text, len(raw), v.Len())
	default:
		copy(v.Bytes(), raw)
	}
	return nil
}

// formatText is the inverse of parseText. A value without such a form gives the empty text.
func formatText(v reflect.Value) string {
	var text []byte
	switch own, ok := v.Addr().Interface().(textual); {
	case ok:
		text, _ = own.MarshalText()
	case v.Kind() == reflect.String:
		return v.String()
	case isBytes(v.Type()):
		return hex.EncodeToString(v.Bytes())
	default:
		text, _ = valuecodec.JSON(v.Addr().Interface())
	}
	return string(text)
}

type textual interface {
	encoding.TextMarshaler
	encoding.TextUnmarshaler
}

// hasOwnText reports whether a type has a text form that does not follow from its kind in the schema.
func hasOwnText(t reflect.Type) bool {
	switch reflect.New(t).Interface().(type) {
	case *sign.PublicKey, *chain.Hash, *time.Time, *big.Int:
		return false
	case textual:
		return true
	}
	return false
}

func isBytes(t reflect.Type) bool {
	return (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() == reflect.Uint8
}
