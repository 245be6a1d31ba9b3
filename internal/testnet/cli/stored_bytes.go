package cli

import (
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"github.com/synodkit/synod/node/testnet/spec"
)

// storedBytes returns the bytes of a table's value, which its JSON has in base64 or as a list of numbers.
// It reports false for any other type, and for bytes with a text form of their own.
func storedBytes(schema spec.Schema, v jsonValue, typeName string) (raw []byte, ok bool) {
	t := schema.Types[typeName]
	if t.Kind != "bytes" || v.null || strings.HasPrefix(typeName, "key ") { // a query needs a key as it is
		return nil, false
	}
	if t.Length == nil {
		raw, err := base64.StdEncoding.DecodeString(v.text)
		return raw, err == nil && v.opener == 0 && isBase64(schema, typeName)
	}
	for _, m := range v.members {
		n, err := strconv.ParseUint(m.text, 10, 8)
		if err != nil {
			return nil, false
		}
		raw = append(raw, byte(n))
	}
	return raw, v.opener == '[' && len(raw) == *t.Length
}

// isBase64 reports whether a slice of bytes is known to have no text form of its own, which could pass
// for base64. Of a named type, the schema says that only where a flag has it.
func isBase64(schema spec.Schema, typeName string) bool {
	isPlainFlag := func(f spec.TypeField) bool { return f.Type == typeName && f.Flag != "" && !f.OwnText }
	return typeName == "[]uint8" || slices.ContainsFunc(schema.Actions, func(a spec.ActionSchema) bool {
		return slices.ContainsFunc(schema.Types[a.Type].Fields, isPlainFlag)
	})
}
