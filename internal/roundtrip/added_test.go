package roundtrip

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// Older and Newer are one type in two releases.
type (
	Older struct{ Slot uint64 }
	Newer struct {
		Slot uint64
		Pin  uint64 `synod:"added"`
	}
)

type tupleOf[T any] struct {
	_     struct{} `cbor:",toarray"`
	Name  string
	Value T
}

// placesOf holds a value in each way in which a program may store it.
type placesOf[T any] struct {
	Field   T
	Pointer *T `cbor:"1,keyasint"`
	List    []T
	ByName  map[string]T
	ByHash  map[[2]byte]T
	ByPair  map[[2]uint64]T
	Tuple   tupleOf[T]
}

func everywhere[T any](v T) placesOf[T] {
	return placesOf[T]{
		Field: v, Pointer: &v, List: []T{v, v}, Tuple: tupleOf[T]{Name: "a", Value: v},
		ByName: map[string]T{"a": v}, ByHash: map[[2]byte]T{{1, 2}: v}, ByPair: map[[2]uint64]T{{1, 2}: v},
	}
}

func requireReads[T any](t *testing.T, stored any, want T) {
	t.Helper()
	raw, err := Plain.Marshal(stored)
	require.NoError(t, err)
	var got T
	require.Error(t, Plain.Unmarshal(raw, &got), "the strict decoder")
	require.NoError(t, Plain.UnmarshalStored(raw, &got))
	require.Equal(t, want, got)
}

func TestStoredValueMayLackAddedFields(t *testing.T) {
	requireReads(t, Older{7}, Newer{Slot: 7})
	requireReads(t, everywhere(Older{7}), everywhere(Newer{Slot: 7}))

	type before struct {
		Older
		Name string
	}
	type after struct {
		Newer
		Name string
	}
	requireReads(t, before{Older{7}, "a"}, after{Newer{Slot: 7}, "a"})
}

func TestStoredValueIsOtherwiseStrict(t *testing.T) {
	type hiding struct {
		Newer
		Pin uint64
	}
	older, err := Plain.Marshal(Older{7})
	require.NoError(t, err)
	require.Error(t, Plain.UnmarshalStored(older, new(hiding)), "the outer field is not added")

	for name, raw := range map[string][]byte{
		"an old field is missing": []byte("\xa1\x63Pin\x01"),
		"a long number":           bytes.Replace(older, []byte{7}, []byte{0x18, 7}, 1),
		"a long length":           append([]byte{0xb8, 1}, older[1:]...),
		"a key in another case":   bytes.Replace(older, []byte("Slot"), []byte("slot"), 1),
		"an added key likewise":   []byte("\xa2\x63pin\x01\x64Slot\x07"),
		"another order":           []byte("\xa2\x64Slot\x07\x63Pin\x01"),
		"null":                    {0xf6},
	} {
		require.Error(t, Plain.UnmarshalStored(raw, new(Newer)), name)
	}
}
