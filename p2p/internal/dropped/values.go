package dropped

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/internal/roundtrip"
)

// depthMax ends the walk of a cyclic value. It is far above the nesting that a receiver accepts.
const depthMax = 256

// The causes of a loss, each with its remedy.
const (
	causePromoted = "the encoding is that of an embedded field: give that field a name in a new version, " +
		"or keep the encoding with the tag `cbor:\"-\"`"
	causeItem       = "reflection does not call AppendCBOR: give the item MarshalCBOR and UnmarshalCBOR in a new version"
	causeHidden     = "another field has its name: rename one in a new version, or keep the encoding with the tag `cbor:\"-\"`"
	causeUnexported = "it is not exported: begin its name with a capital in a new version, or keep the encoding with the tag `cbor:\"-\"`"
	causeJSON       = "it has the tag `json:\"-\"`, which only reflection heeds: tag it `cbor:\"-\"` to leave it out, or give it a cbor name to send it"
	causeDepth      = "the value is cyclic or nested too deep"
)

// loss is a field that would not arrive.
type loss struct{ path, cause string }

// under returns l with one more step at the front of its path. It returns nil for nil.
func (l *loss) under(step string) *loss {
	if l == nil {
		return nil
	}
	return &loss{step + l.path, l.cause}
}

func (l *loss) in(t reflect.Type) error {
	if l == nil {
		return nil
	}
	return fmt.Errorf("field %.200s of %v would not be sent, since %s", strings.TrimPrefix(l.path, "."), t, l.cause)
}

// CheckType returns an error if the AppendCBOR of t is that of an embedded field, beside which t has data.
func CheckType(t reflect.Type) error {
	for _, f := range Beside(t, AppendCBOR) {
		if Carries(f) {
			return (&loss{f.Name, causePromoted}).in(t)
		}
	}
	return nil
}

// CheckValue returns an error if table.AppendBody would leave out a part of v: the error of CheckBody,
// or one about a field that is set and would not arrive.
func CheckValue(v any) error {
	if v == nil {
		return nil
	}
	if known := judge(reflect.TypeOf(v)); known.err != nil || !known.mayLose {
		return known.err
	}
	value := reflect.Indirect(reflect.ValueOf(v))
	if !value.IsValid() {
		return nil
	}
	if _, generated := v.(Generated); generated {
		return walk{generated: true}.beside(value, AppendCBOR).in(value.Type())
	}
	return walk{}.value(value).in(value.Type())
}

// mayLose reports whether t holds anything that a walk could find, which spares most values the walk.
func mayLose(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	if method := marshaller(t); method != nil {
		return slices.ContainsFunc(Beside(t, method), func(f reflect.StructField) bool {
			return walk{}.expects(f) || declares(t, AppendCBOR)
		})
	}
	if isItem(t) {
		return true
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return mayLose(t.Elem(), seen)
	case reflect.Map:
		return mayLose(t.Key(), seen) || mayLose(t.Elem(), seen)
	case reflect.Struct:
		return mayLoseField(t, t, nil, seen)
	}
	return false
}

// mayLoseField is mayLose for the struct t, which outer embeds along path.
func mayLoseField(t, outer reflect.Type, path []int, seen map[reflect.Type]bool) bool {
	for i := range t.NumField() {
		f := roundtrip.FieldOf(t, i)
		f.Index = append(slices.Clip(path), i)
		var may bool
		switch f.Role {
		case roundtrip.Flattened: // a pointer may lead back to t, so it is left to the walk
			may = f.Type.Kind() == reflect.Pointer || isItem(f.Type) || mayLoseField(f.Type, outer, f.Index, seen)
		case roundtrip.Encoded:
			may = len(path) > 0 && isHidden(f, outer, nil) || mayLose(f.Type, seen)
		}
		if may {
			return true
		}
	}
	return false
}

// walk follows the encoder of package chain through a value, and returns the first loss.
type walk struct {
	depth     int
	inItem    bool // every field counts, since the item's own encoding may carry it
	generated bool // the code is protogen's, which ignores json tags
}

// expects reports whether the author of a struct would expect this encoder to send the field.
func (w walk) expects(f reflect.StructField) bool {
	excluded := f.Tag.Get("cbor") == "" && f.Tag.Get("json") == "-"
	return Carries(f) && (w.generated || !excluded)
}

func (w walk) value(v reflect.Value) *loss {
	w.depth++
	switch {
	case !v.IsValid():
		return nil
	case w.depth > depthMax:
		return &loss{cause: causeDepth}
	}
	return w.item(v, walk.parts)
}

// item applies look to v. If v is a cbor.Item, what counts is the value that its own encoding would
// bring, so that a cache or a lock in it causes no refusal.
func (w walk) item(v reflect.Value, look func(walk, reflect.Value) *loss) *loss {
	if w.inItem || !isItem(v.Type()) || !declares(v.Type(), AppendCBOR) {
		return look(w, v)
	}
	w.inItem = true
	lost := look(w, v)
	if lost == nil || !v.CanInterface() { // the methods of an unexported embedded item cannot be called
		return lost
	}
	sent, received := reflect.New(v.Type()), reflect.New(v.Type())
	sent.Elem().Set(v)
	b, err := sent.Interface().(cbor.Item).AppendCBOR(nil)
	if err != nil {
		return lost
	}
	r := cbor.NewReader(v.Type().Name(), b)
	received.Interface().(cbor.Item).ReadCBOR(&r)
	return look(w, received.Elem())
}

func (w walk) parts(v reflect.Value) *loss {
	if method := marshaller(v.Type()); method != nil {
		return w.beside(v, method)
	}
	switch v.Kind() {
	case reflect.Pointer:
		return w.value(v.Elem())
	case reflect.Slice, reflect.Array:
		return w.elements(v)
	case reflect.Map:
		return w.pairs(v)
	case reflect.Struct:
		return w.fields(v, v.Type(), nil)
	}
	return nil
}

func (w walk) elements(v reflect.Value) *loss {
	if v.Type().Elem().Kind() <= reflect.Float64 { // numbers have no fields
		return nil
	}
	for i := range v.Len() {
		if lost := w.value(v.Index(i)); lost != nil {
			return lost.under(fmt.Sprintf("[%d]", i))
		}
	}
	return nil
}

func (w walk) pairs(v reflect.Value) *loss {
	for key, value := range v.Seq2() {
		for _, part := range []reflect.Value{key, value} {
			if lost := w.value(part); lost != nil {
				return lost.under("[]")
			}
		}
	}
	return nil
}

// beside returns a field of v that is set, and that a promoted method cannot see.
func (w walk) beside(v reflect.Value, method Method) *loss {
	for _, f := range Beside(v.Type(), method) {
		value, err := v.FieldByIndexErr(f.Index) // it fails behind a nil pointer, where nothing is set
		if err != nil || value.IsZero() {
			continue
		}
		if w.inItem {
			return &loss{"." + f.Name, causeItem}
		}
		if w.expects(f) {
			return &loss{"." + f.Name, causePromoted}
		}
	}
	return nil
}

// fields examines the struct v, which outer embeds along path. Without a path, outer is the type of v.
func (w walk) fields(v reflect.Value, outer reflect.Type, path []int) *loss {
	if len(path) > depthMax {
		return &loss{cause: causeDepth}
	}
	for i := range v.NumField() {
		f, value := roundtrip.FieldOf(v.Type(), i), v.Field(i)
		f.Index = append(slices.Clip(path), i)
		var lost *loss
		switch {
		case value.IsZero():
		case f.Role == roundtrip.Flattened:
			lost = w.item(reflect.Indirect(value), func(w walk, v reflect.Value) *loss { return w.fields(v, outer, f.Index) })
		case f.Role != roundtrip.Encoded && w.inItem:
			lost = &loss{cause: causeItem}
		case f.Role != roundtrip.Encoded:
		case len(path) > 0 && isHidden(f, outer, nil):
			lost = &loss{cause: causeHidden}
		default:
			lost = w.value(value)
		}
		if lost != nil {
			return lost.under("." + f.Name)
		}
	}
	return nil
}
