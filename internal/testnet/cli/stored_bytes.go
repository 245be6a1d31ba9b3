package cli

import (
	"encoding/base64"
	"strconv"
	"strings"

	"github.com/synodkit/synod/node/testnet/spec"
)

// storedBytes returns the bytes of a table's value, which its JSON has in base64 or as a list of numbers.
// It reports false for any other type, and for bytes that may have a form of their own.
// Bytes within a list or a nested struct stay as they are, because a flag takes those as JSON.
func storedBytes(schema spec.Schema, v jsonValue, typeName string) (raw []byte, ok bool) {
	t := schema.Types[typeName]
	if t.Kind != "bytes" || v.null || strings.HasPrefix(typeName, "key ") { // a query needs a key as it is
		return nil, false
	}
	if t.Length == nil {
		// A named type may have JSON of its own that passes for base64, and the schema does not say so.
		raw, err := base64.StdEncoding.DecodeString(v.text)
		return raw, err == nil && v.opener == 0 && typeName == "[]uint8"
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
