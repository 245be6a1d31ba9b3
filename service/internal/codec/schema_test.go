package codec

import (
	"net/url"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/roundtrip/roundtriptest"
)

type field1[T any] struct{ X T }

// admit passes a client's value to a member with the type of another.
func admit(t *testing.T, sent, expected any) error {
	client, member := schemaOf(t, reflect.TypeOf(sent)), schemaOf(t, reflect.TypeOf(expected))
	pruned, err := member.Prune(nil, save(t, client, copyOf(reflect.ValueOf(sent)), Plain), client.Optionals(1024))
	if err != nil {
		return err
	}
	return member.Decode(pruned, member.New(), Exact)
}

type touchy struct{ N byte }

func (touchy) MarshalBinary() ([]byte, error)    { return []byte{1}, nil }
func (x *touchy) UnmarshalBinary(b []byte) error { x.N = b[0]; return nil }

func TestNothingIsDroppedSilently(t *testing.T) {
	for _, zero := range []any{field1[int]{}, field1[*int]{}, field1[[4]byte]{}, field1[roundtriptest.Inner]{}, field1[[2]float64]{}} {
		require.NoError(t, admit(t, zero, roundtriptest.Marker{}), "%#v", zero)
	}
	for _, set := range []any{
		field1[int]{-1}, field1[*int]{new(0)}, field1[*roundtriptest.Marker]{&roundtriptest.Marker{}}, field1[[]byte]{[]byte{0}},
		field1[map[string]int]{map[string]int{"a": 0}}, field1[field1[*bool]]{field1[*bool]{new(false)}},
	} {
		require.ErrorContains(t, admit(t, set, roundtriptest.Marker{}), `has no field "X"`, "%#v", set)
	}
	require.ErrorContains(t, admit(t, [3]int{1, 2, 3}, [2]int{}), "3 elements do not fit")
	require.ErrorContains(t, admit(t, [32]byte{31: 1}, [20]byte{}), "32 elements do not fit")
	require.ErrorContains(t, admit(t, 0.1, float32(0)), "0.1 does not fit")
	require.ErrorContains(t, admit(t, int64(1<<53+1), 0.0), "does not fit")
	require.ErrorContains(t, admit(t, 70000, uint16(0)), "overflows")
	require.ErrorContains(t, admit(t, []byte{}, touchy{}), "the decoder panicked")
	require.NoError(t, admit(t, map[string]float32{"x": 0.1}, field1[float64]{}))
}

func TestUnreadableValuesAreNotSaved(t *testing.T) {
	cycle := make([]roundtriptest.Tree, 2)
	cycle[0].Children, cycle[1].Children = cycle, cycle
	at := time.Unix(0, 0)
	for want, value := range map[string]any{
		"decoded again": url.URL{Scheme: "https", Host: "my host"},
		"year":          at.AddDate(9000, 0, 0),
		"cyclic":        cycle,
		"two keys":      map[time.Time]int{at.In(time.FixedZone("A", 60)): 1, at.In(time.FixedZone("B", 60)): 2},
	} {
		s, v := schemaOf(t, reflect.TypeOf(value)), copyOf(reflect.ValueOf(value)).Addr().Interface()
		s.Normalize(v)
		_, err := s.Save(nil, v, Sparse)
		require.ErrorContains(t, err, want)
	}
}

func TestNormalTimeKeepsTheInstant(t *testing.T) {
	s := schemaOf(t, reflect.TypeFor[time.Time]())
	for offset, want := range map[int]int{19800: 19800, -17762: -17760, 59: 0, 100 * 3600: 0} {
		at := time.Unix(5, 6).In(time.FixedZone("odd", offset))
		restored := load(t, s, save(t, s, reflect.ValueOf(&at).Elem(), Sparse), Exact).Interface().(time.Time)
		_, got := restored.Zone()
		require.True(t, restored.Equal(at))
		require.Equal(t, want, got)
	}
}

// What a leader has pruned is stable, so that all members get the same bytes and digests.
func FuzzPrune(f *testing.F) {
	type command struct {
		roundtriptest.Embedder
		Tree  map[int8]*roundtriptest.Tree
		Tuple [1]roundtriptest.Tuple
		Stamp roundtriptest.Stamp
	}
	s := schemaOf(f, reflect.TypeFor[command]())
	f.Add(save(f, s, copyOf(reflect.ValueOf(command{Tree: map[int8]*roundtriptest.Tree{1: {}}})), Plain))
	f.Add([]byte("\xa1\x7f\x61a\xff\x9f\xff"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		_ = s.Decode(raw, s.New(), Exact) // it must not panic
		if pruned, err := s.Prune(nil, raw, ""); err == nil {
			again, err := s.Prune(nil, pruned, "")
			require.NoError(t, err)
			require.Equal(t, pruned, again)
		}
	})
}

func TestHashesIgnoreTheCaseOfNames(t *testing.T) {
	type before struct{ Count, Total int }
	type after struct {
		Count int `json:"count"` // which now sorts after Total
		Total int
	}
	encode := func(value any, form Form) []byte {
		return save(t, schemaOf(t, reflect.TypeOf(value)), copyOf(reflect.ValueOf(value)), form)
	}
	for _, form := range []Form{Comparable, Outline} {
		require.Equal(t, encode(before{1, 2}, form), encode(after{1, 2}, form))
		require.NotEqual(t, encode(before{1, 2}, form), encode(after{2, 1}, form))
	}
	require.Equal(t, "\xa2\x65Total\x02\x65count\x01", string(encode(after{1, 2}, Sparse)), "the stored form keeps the case")
}
