package codec

import (
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodkit/synod/internal/roundtrip/roundtriptest"
)

// addressOf returns the schema of a value's type, and a pointer to a copy of it.
func addressOf(t *testing.T, value any) (*Schema, any) {
	return schemaOf(t, reflect.TypeOf(value)), copyOf(reflect.ValueOf(value)).Addr().Interface()
}

func TestRequestsArriveAsTheyWereSent(t *testing.T) {
	forValues(t, func(t *rapid.T, s *Schema, v reflect.Value) {
		s.Normalize(v.Addr().Interface()) // times lose the names of their zones
		command, err := s.EncodeCommand(v.Addr().Interface())
		require.NoError(t, err)
		admitted, err := s.Prune(nil, command, s.Optionals(1024))
		require.NoError(t, err)
		require.Equal(t, dump(v), dump(load(t, s, admitted, Exact)))

		argument, err := s.EncodeArgument(v.Addr().Interface())
		require.NoError(t, err)
		arrived := s.New()
		require.NoError(t, s.DecodeArgument(argument, arrived))
		require.Equal(t, dump(v), dump(reflect.ValueOf(arrived).Elem()))
	})
}

func TestPointerThatWouldBeLostIsRefused(t *testing.T) {
	type tuple struct {
		_ struct{} `cbor:",toarray"`
		*roundtriptest.Marker
	}
	for want, value := range map[string]any{
		"a **int points to a nil pointer":                              field1[**int]{new(*int)},
		"a **bool points to a nil pointer":                             []**bool{new(*bool)},
		"the embedded *roundtriptest.Marker of roundtriptest.Embedder": roundtriptest.Embedder{Marker: &roundtriptest.Marker{}},
		"the embedded *roundtriptest.Marker of codec.tuple":            tuple{Marker: &roundtriptest.Marker{}},
	} {
		s, pointer := addressOf(t, value)
		_, err := s.EncodeCommand(pointer)
		require.ErrorContains(t, err, want)
		_, err = s.EncodeArgument(pointer)
		require.ErrorContains(t, err, want)
		_, err = s.Append(nil, pointer, Sparse)
		require.NoError(t, err, "a result must get the bytes that it has always had")
	}
}

// An idempotency key records a digest of the admitted command, and a client of v0.8.0 may have used it first.
func TestBothFormsOfACommandAreAdmittedAlike(t *testing.T) {
	type payment struct {
		Account, Note string
		Amount, Fee   float64
		At, Due       time.Time
		Limit, Tries  *int
		From, To      netip.Addr
		Tags, None    []string
		Parts         map[string]roundtriptest.Inner
	}
	s, pointer := addressOf(t, payment{
		Account: "a", Amount: 0.5, At: time.Unix(9, 9).In(time.FixedZone("CET", 3600)), Limit: new(0), From: netip.IPv6Loopback(),
		Tags: []string{}, Parts: map[string]roundtriptest.Inner{"long": {}, "z": {Tags: []string{""}}},
	})
	admitted := func(raw []byte, err error) []byte {
		require.NoError(t, err)
		pruned, err := s.Prune(nil, raw, s.Optionals(1024))
		require.NoError(t, err)
		return pruned
	}
	require.Equal(t, admitted(s.Append(nil, pointer, Plain)), admitted(s.EncodeCommand(pointer)))
}

func TestArgumentWithAnUnknownFieldThatIsSetIsRefused(t *testing.T) {
	member := schemaOf(t, reflect.TypeFor[roundtriptest.Marker]())
	decode := func(raw []byte, err error) error {
		require.NoError(t, err)
		return member.DecodeArgument(raw, member.New())
	}
	for _, zero := range []any{field1[string]{}, field1[*bool]{}, field1[[]int]{}, field1[time.Time]{}} {
		s, pointer := addressOf(t, zero)
		require.NoError(t, decode(s.EncodeArgument(pointer)), "%#v", zero)
		require.NoError(t, decode(s.Append(nil, pointer, Plain)), "%#v from a client of v0.8.0", zero)
	}
	for _, set := range []any{field1[string]{"a"}, field1[*bool]{new(false)}, field1[[]int]{[]int{}}, field1[[]int]{[]int{0}}} {
		s, pointer := addressOf(t, set)
		require.ErrorContains(t, decode(s.EncodeArgument(pointer)), `has no field "X"`, "%#v", set)
	}
	s, pointer := addressOf(t, field1[string]{"a"})
	require.ErrorContains(t, decode(s.Append(nil, pointer, Plain)), `has no field "X"`)
}

// A member of v0.8.0 decodes an argument with the library alone.
func TestLibrarySkipsTheMarkOfAnArgument(t *testing.T) {
	for _, value := range []any{"a", time.Unix(9, 0).UTC(), netip.IPv6Loopback(), (*int)(nil), new([]int), field1[int]{1}} {
		s, pointer := addressOf(t, value)
		raw, err := s.EncodeArgument(pointer)
		require.NoError(t, err)
		require.Equal(t, value, load(t, s, raw, IgnoreUnknown).Interface())
	}
}

// writeOnly has no method that decodes it.
type writeOnly struct{ N byte }

func (w writeOnly) MarshalBinary() ([]byte, error) { return []byte{w.N}, nil }

func TestOneWayTypeIsSentByItsOwnMethod(t *testing.T) {
	s, pointer := addressOf(t, writeOnly{7})
	for _, encode := range []func(any) ([]byte, error){s.EncodeCommand, s.EncodeArgument, s.EncodeAnswer} {
		raw, err := encode(pointer)
		require.NoError(t, err)
		require.Equal(t, "\x41\x07", string(raw))
	}
}

func TestAnswerIsPlainUnlessThatLosesAPointer(t *testing.T) {
	type answer struct {
		Count   int
		Due     *time.Time
		Workers *[]string
		Labels  map[string]*map[string]int
	}
	s := schemaOf(t, reflect.TypeFor[answer]())
	for _, kept := range []answer{{}, {Due: new(time.Unix(9, 0)), Workers: &[]string{}}} {
		raw, err := s.EncodeAnswer(&kept)
		require.NoError(t, err)
		require.Equal(t, save(t, s, reflect.ValueOf(&kept).Elem(), Plain), raw)
	}
	for _, empty := range []answer{{Due: new(time.Time)}, {Workers: new([]string)}, {Labels: map[string]*map[string]int{"a": new(map[string]int)}}} {
		raw, err := s.EncodeAnswer(&empty)
		require.NoError(t, err)
		require.Equal(t, empty, load(t, s, raw, IgnoreUnknown).Interface())
	}
}
