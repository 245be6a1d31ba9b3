package dropped

import (
	"cmp"
	"reflect"
	"slices"
	"sync"

	"github.com/synodkit/synod/internal/roundtrip"
)

// Generated is what package p2p/protogen makes for a message: its encoding without reflection.
type Generated interface {
	AppendCBOR(b []byte) ([]byte, error)
	ParseCBOR(b []byte) error
}

// verdict is what holds for all values of a type.
type verdict struct {
	err     error
	mayLose bool // some of the values may lose a field, so each must be examined
}

// verdicts maps a reflect.Type to its verdict.
var verdicts sync.Map

// CheckBody returns an error if table.AppendBody would leave out an unexported field of t, at any
// depth, that lacks the tag `cbor:"-"`. t is the type of AppendBody's argument, usually a pointer.
//
// It judges the type, because a check of values would pass in tests, and end sessions once a field
// that only caches something is set.
func CheckBody(t reflect.Type) error { return judge(t).err }

func judge(t reflect.Type) verdict {
	if known, ok := verdicts.Load(t); ok {
		return known.(verdict)
	}
	var v verdict
	c, body := typeCheck{seen: map[reflect.Type]bool{}}, target(t)
	if t.Implements(reflect.TypeFor[Generated]()) { // the generator has judged what the code covers
		v = verdict{c.beside(body, AppendCBOR).in(body), len(Beside(body, AppendCBOR)) > 0}
	} else {
		v = verdict{c.value(body).in(body), mayLose(body, map[reflect.Type]bool{})}
	}
	verdicts.Store(t, v)
	return v
}

// CheckMessage is the generator's CheckBody for the struct t. coded says whether t gets code, or
// stays with reflection. It also refuses `json:"-"` without a cbor tag: reflection leaves such a
// field out, and generated code has always sent it.
func CheckMessage(t reflect.Type, coded bool) error {
	c := typeCheck{seen: map[reflect.Type]bool{}, coded: coded, refuseJSON: true}
	if coded {
		return c.fields(t).in(t)
	}
	return c.value(t).in(t)
}

// CheckBeside returns an error if t has the method from an embedded field, and beside that an
// unexported field that lacks the tag `cbor:"-"`.
func CheckBeside(t reflect.Type, method Method) error {
	return typeCheck{seen: map[reflect.Type]bool{}}.beside(t, method).in(t)
}

// typeCheck follows an encoder through a type, as far as the types that have their own encoding,
// and returns the first loss.
type typeCheck struct {
	seen       map[reflect.Type]bool
	coded      bool // the encoder is generated code, which calls the AppendCBOR of an item
	refuseJSON bool
}

func (c typeCheck) value(t reflect.Type) *loss {
	if c.seen[t] {
		return nil
	}
	c.seen[t] = true
	if c.coded && isItem(t) {
		return c.beside(t, AppendCBOR)
	}
	if method := marshaller(t); method != nil {
		return c.beside(t, method)
	}
	switch t.Kind() {
	case reflect.Pointer:
		return c.value(t.Elem())
	case reflect.Slice, reflect.Array:
		return c.value(t.Elem()).under("[]")
	case reflect.Map:
		return cmp.Or(c.value(t.Key()), c.value(t.Elem())).under("[]")
	case reflect.Struct:
		return c.fields(t)
	}
	return nil
}

// fields examines a struct that is encoded field by field. outer are the structs that embed it.
func (c typeCheck) fields(t reflect.Type, outer ...reflect.Type) *loss {
	if slices.Contains(outer, t) { // it embeds a pointer to itself
		return nil
	}
	for i := range t.NumField() {
		var lost *loss
		f := roundtrip.FieldOf(t, i)
		isCodedItem := c.coded && isItem(f.Target())
		switch {
		case isLeftOut(f.StructField):
		case f.Role == roundtrip.Unexported || f.Role == roundtrip.Excluded && !f.IsExported():
			lost = unexportedIn(t)
		case f.Role == roundtrip.Excluded && c.refuseJSON:
			lost = &loss{cause: causeJSON}
		case f.Role == roundtrip.Excluded:
		case f.Role == roundtrip.Flattened && !isCodedItem: // an encoding of its own would not be called
			lost = c.fields(f.Target(), append(outer, t)...)
		default:
			lost = c.value(f.Type)
		}
		if lost != nil {
			return lost.under("." + f.Name)
		}
	}
	return nil
}

// beside examines the fields that an inherited method cannot see. Those with exported data are
// left to CheckType and CheckValue.
func (c typeCheck) beside(t reflect.Type, method Method) *loss {
	for _, f := range Beside(t, method) {
		var lost *loss
		switch {
		case isLeftOut(f) || Carries(f):
		case f.Anonymous && target(f.Type).Kind() == reflect.Struct:
			lost = c.fields(target(f.Type))
		default:
			lost = unexportedIn(t)
		}
		if lost != nil {
			return lost.under("." + f.Name)
		}
	}
	return nil
}

// isLeftOut reports whether the author of a struct has said that the field is not to be sent.
func isLeftOut(f reflect.StructField) bool { return f.Name == "_" || f.Tag.Get("cbor") == "-" }

// unexportedIn returns the loss of an unexported field of t.
func unexportedIn(t reflect.Type) *loss {
	if isItem(t) && declares(t, AppendCBOR) {
		return &loss{cause: causeItem + ", or tag the field `cbor:\"-\"` if it holds no data"}
	}
	return &loss{cause: causeUnexported}
}
