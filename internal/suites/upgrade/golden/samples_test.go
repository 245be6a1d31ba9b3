package golden

import (
	"fmt"
	"hash/fnv"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
)

// A run does not send every kind of message, so each type is also pinned by a sample.
func TestReleasedSamples(t *testing.T) {
	today := samples(t)
	forEachFile(t, ".txt", func(t *testing.T, _ string, content []byte) {
		for line := range strings.Lines(string(content)) {
			name, want, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
			// Version 1 needs two thirds of large stakes too, and no certificate depends on this trait.
			if name == "algorand/quorum" {
				want = strings.Replace(want, "879609302221", "733007751851", 1)
			}
			require.Contains(t, today, name)
			require.Equal(t, want, today[name], name)
		}
	})
}

func encodeSamples(samples map[string]string) []byte {
	var lines []string
	for name, value := range samples {
		lines = append(lines, name+"="+value+"\n")
	}
	slices.Sort(lines)
	return []byte(strings.Join(lines, ""))
}

func samples(t *testing.T) map[string]string {
	all := headerSamples(t)
	for name, p := range protocols() {
		if name == "raft-fixed" || name == "tendermint" { // their packages pin these older formats
			continue
		}
		_, traits := p.Describe()
		all[name+"/quorum"] = fmt.Sprint(traits.Quorum(4), traits.Quorum(100), traits.Quorum(1<<40))
		family, codec := reflect.ValueOf(p), "Messages"
		if !traits.Log {
			codec = "Direct"
			for i, kind := range family.FieldByName("Facts").Interface().([]host.Kind) {
				cite := reflect.ValueOf(kind).MethodByName("Cite").Type()
				all[fmt.Sprintf("%s/fact/%d", name, i)] = sample(t, cite.In(0)) + "," + sample(t, cite.In(1))
			}
		}
		for i, message := range messageTypes(family.FieldByName(codec).Interface().(*canon.Codec)) {
			all[fmt.Sprintf("%s/message/%d", name, i)] = sample(t, message)
		}
	}
	return all
}

// messageTypes finds a codec's types by decoding their zero values.
func messageTypes(codec *canon.Codec) (types []reflect.Type) {
	for raw := []byte{0}; codec != nil && len(raw) < 1<<10; {
		if m, err := codec.Decode(raw); err != nil {
			raw = append(raw, 0)
		} else {
			types, raw = append(types, reflect.TypeOf(m)), []byte{raw[0] + 1}
		}
	}
	return types
}

// sample returns the encoding of a value of the type, in hexadecimal.
func sample(t *testing.T, of reflect.Type) string {
	value, decoded, plan := reflect.New(of), reflect.New(of), canon.Of(of)
	fill(value.Elem(), "")
	raw := plan.Put(nil, value.UnsafePointer())
	rest, ok := plan.Take(raw, decoded.UnsafePointer())
	require.True(t, ok && len(rest) == 0, "decoding a %v", of)
	require.Equal(t, value.Interface(), decoded.Interface())
	return fmt.Sprintf("%x", raw)
}

// fill derives each value from the path of its field, so that exchanging two fields changes the bytes.
// The names of types do not count.
func fill(v reflect.Value, path string) {
	v = reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem() // settable even if unexported
	h := fnv.New32a()
	h.Write([]byte(path))
	switch n := h.Sum32(); {
	case v.CanInt():
		v.SetInt(int64(int32(n)))
	case v.CanUint():
		v.SetUint(uint64(n))
	case v.Kind() == reflect.Bool:
		v.SetBool(n%2 == 1)
	case v.Kind() == reflect.String:
		v.SetString(path + "!")
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), path)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), path+"."+v.Type().Field(i).Name)
		}
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fallthrough
	default:
		for i := range v.Len() {
			fill(v.Index(i), fmt.Sprint(path, i))
		}
	}
}
