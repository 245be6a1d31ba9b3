package valuecodec

import (
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/roundtrip/roundtriptest"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// dump prints what a program can observe of a value, apart from nil slices and maps and the sign of zero.
func dump(v reflect.Value, moveTime func(time.Time) time.Time) string {
	var parts []string
	switch k := v.Kind(); {
	case v.Type() == reflect.TypeFor[time.Time]():
		return moveTime(v.Interface().(time.Time)).GoString()
	case v.Type() == reflect.TypeFor[big.Int]():
		return new(v.Interface().(big.Int)).String()
	case k == reflect.Pointer && !v.IsNil():
		return "&" + dump(v.Elem(), moveTime)
	case k == reflect.Struct:
		for i := range v.NumField() {
			parts = append(parts, dump(v.Field(i), moveTime))
		}
	case k == reflect.Slice || k == reflect.Array || k == reflect.Map:
		for key, value := range v.Seq2() {
			parts = append(parts, dump(key, moveTime)+":"+dump(value, moveTime))
		}
		slices.Sort(parts)
	case v.CanFloat() && v.Float() == 0:
		return "0"
	default:
		return fmt.Sprintf("%#v", v)
	}
	return fmt.Sprint(parts)
}

func unmoved(t time.Time) time.Time { return t }

func TestValueReadsBackOnEveryMachine(t *testing.T) {
	accepted, all := 0, 0
	for range long.N(5, 200) {
		roundtriptest.Check(t, func(t *rapid.T, v reflect.Value) {
			for f, part := range v.Fields() { // one at a time, so that a refusal hides little
				written := reflect.New(reflect.StructOf([]reflect.StructField{f}))
				written.Elem().Field(0).Set(part)
				all++
				if readsBack(t, written) {
					accepted++
				}
			}
		})
	}
	require.Greater(t, accepted, all/2)
}

func readsBack(t *rapid.T, written reflect.Value) (accepted bool) {
	before := dump(written, unmoved)
	raw, err := Marshal(written.Interface())
	require.Equal(t, before, dump(written, unmoved), "the caller's value must not change")
	roundtriptest.ChangeZone(t)
	read := reflect.New(written.Type().Elem())
	plain, plainErr := chain.Marshal(written.Interface())
	if plainErr == nil && chain.Unmarshal(plain, read.Interface()) == nil {
		require.NoError(t, Unmarshal(plain, read.Interface()), "a value from before the upgrade")
	}
	if err != nil {
		return false
	}
	require.NoError(t, Unmarshal(raw, read.Interface()))
	require.Equal(t, dump(written, time.Time.UTC), dump(read, unmoved))
	again, err := Marshal(read.Interface())
	require.NoError(t, err)
	require.Equal(t, raw, again, "the bytes must not depend on a zone")
	if plain, err := chain.Marshal(read.Interface()); err == nil {
		require.Equal(t, plain, raw)
	}
	require.NotPanics(t, func() { _, _ = JSON(read.Interface()) })
	return true
}

func TestTimesAsMapKeys(t *testing.T) {
	at := time.Unix(1e9, 0).In(time.FixedZone("", 3600))
	raw, err := Marshal(&map[time.Time]int{at: 1})
	require.NoError(t, err)
	var read map[time.Time]int
	require.NoError(t, Unmarshal(raw, &read))
	require.Equal(t, 1, read[at.UTC()])
	_, err = Marshal(&map[roundtriptest.Stamp]int{{Time: at}: 1, {Time: at.UTC()}: 2})
	require.ErrorContains(t, err, "differ only in their time zone")
}

func TestIntegerHasOneEncoding(t *testing.T) {
	for _, raw := range []string{"\xc2\x41\x01", "\xc2\x4a\x00123456789", "\xd8\x64\x01"} {
		require.Error(t, Unmarshal([]byte(raw), new(big.Int)), "%x", raw)
	}
}

func TestJSONShowsIntegersInMaps(t *testing.T) {
	type holding struct{ Amount big.Int }
	type account struct {
		_      struct{}           `cbor:",toarray"`
		Free   map[string]big.Int `json:"free"`
		Locked []map[int]holding
	}
	text, err := JSON(&account{Free: map[string]big.Int{"a": *big.NewInt(5)}, Locked: []map[int]holding{{1: {*big.NewInt(7)}}}})
	require.NoError(t, err)
	require.JSONEq(t, `{"free":{"a":5},"Locked":[{"1":{"Amount":7}}]}`, string(text))
}

func TestJSONEntersEmbeddedAndRecursiveTypes(t *testing.T) {
	type funds struct{ Free map[string]big.Int }
	type account struct {
		funds
		Children map[string]account `json:"children,omitempty"`
	}
	five := funds{map[string]big.Int{"a": *big.NewInt(5)}}
	text, err := JSON(&account{five, map[string]account{"b": {funds: five}}})
	require.NoError(t, err)
	require.JSONEq(t, `{"Free":{"a":5},"children":{"b":{"Free":{"a":5}}}}`, string(text))
}

func TestPointerThatWouldBeLostIsRefusedAnywhere(t *testing.T) {
	type marked struct {
		*roundtriptest.Marker
		Name string
	}
	lost := marked{Marker: new(roundtriptest.Marker)}
	for _, v := range []any{&lost, new(&lost), &[]marked{lost}, &map[int]marked{1: lost}} {
		_, err := Marshal(v)
		require.ErrorContains(t, err, "cannot tell a nil pointer", "%T", v)
	}
	_, err := Marshal(&map[int][]*marked{1: {nil, {Name: "kept"}}})
	require.NoError(t, err)
}

// appointment has its own codec, which gives it a zone and fills in a default.
type appointment struct {
	At   time.Time
	Room *string
}

func (appointment) MarshalBinary() ([]byte, error) { return []byte{1}, nil }

func (a *appointment) UnmarshalBinary([]byte) error {
	*a = appointment{At: time.Unix(1e9, 0).In(time.FixedZone("office", 3600)), Room: new("hall")}
	return nil
}

func TestOwnCodecAnswersForItsRoundTrip(t *testing.T) {
	raw, err := Marshal(new(appointment))
	require.NoError(t, err)
	var read appointment
	require.NoError(t, Unmarshal(raw, &read))
	require.Equal(t, "office", read.At.Location().String())
}
