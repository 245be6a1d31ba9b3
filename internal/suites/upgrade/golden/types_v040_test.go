package golden

import (
	"encoding/hex"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/light"
)

const typesSuffix = ".stored"

// storedTypes are the exported types that the manual tells programs to store.
func storedTypes() map[string]reflect.Type {
	return map[string]reflect.Type{
		"light.Trust":   reflect.TypeFor[light.Trust](),
		"chain.Tip":     reflect.TypeFor[chain.Tip](),
		"chain.Hash":    reflect.TypeFor[chain.Hash](),
		"chain.BlockNo": reflect.TypeFor[chain.BlockNo](),
	}
}

func filled(of reflect.Type) reflect.Value {
	value := reflect.New(of).Elem()
	fill(value, "")
	return value
}

func TestRecordTypes(t *testing.T) {
	if *recordTo == "" {
		t.Skip("needs -record")
	}
	samples := map[string]string{}
	for name, of := range storedTypes() {
		raw, err := chain.Marshal(filled(of).Interface())
		require.NoError(t, err)
		samples[name] = hex.EncodeToString(raw)
	}
	save(t, "types"+typesSuffix, encodeSamples(samples))
}

// A program reads what it has stored with a release. Only the fields that were added later may be empty.
func TestReleasedSamplesOfStoredTypes(t *testing.T) {
	forEachFile(t, typesSuffix, func(t *testing.T, _ string, content []byte) {
		for line := range strings.Lines(string(content)) {
			name, text, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
			raw, err := hex.DecodeString(text)
			require.NoError(t, err)
			of := storedTypes()[name]
			got, want := reflect.New(of).Elem(), filled(of)
			require.NoError(t, chain.Unmarshal(raw, got.Addr().Interface()), name)
			for i := 0; of.Kind() == reflect.Struct && i < of.NumField(); i++ {
				if of.Field(i).Tag.Get("synod") == "added" && got.Field(i).IsZero() {
					want.Field(i).SetZero()
				}
			}
			require.Equal(t, want.Interface(), got.Interface(), name)
		}
	})
}
