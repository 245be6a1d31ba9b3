package gen

import (
	"cmp"
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/p2p/internal/dropped"
)

// codecs writes the encoding of the messages by package cbor, which table.AppendBody and table.ParseBody then use instead of reflection, and the methods that
// they lack. A message with a field that package cbor cannot say, a map or a float, stays with reflection.
func (m *model) codecs(w *writer) {
	seen := map[byte]bool{}
	for i := range m.Messages {
		spec := &m.Messages[i]
		t := reflect.TypeOf(spec.New()).Elem()
		if seen[spec.Tag] || !m.local(t) {
			continue
		}
		seen[spec.Tag] = true
		coded := !bare(spec) && !byHand(spec.New()) && w.codec(spec.Name, t)
		m.methods(w, spec, t, coded)
	}
}

// codec writes the encoding of one message; false, and nothing, if package cbor cannot say it.
func (w *writer) codec(name string, t reflect.Type) bool {
	var c codec
	if !c.structure("m", t) {
		return false
	}
	w.line("\n// AppendCBOR appends the body: what table.AppendBody calls.\nfunc (m *%s) AppendCBOR(b []byte) ([]byte, error) {", t.Name())
	if c.fails {
		w.line("var err error")
	}
	w.line("%sreturn b, nil\n}", c.put.String())
	w.line("\n// ParseCBOR sets m from a whole body: what table.ParseBody calls.\nfunc (m *%s) ParseCBOR(b []byte) error {", t.Name())
	get := strings.TrimSpace(c.get.String())
	if c.blobs > 1 && !c.more {
		get = "r.Own()\n" + strings.ReplaceAll(get, "cbor.SetBytes", "cbor.PartBytes")
	}
	w.line("*m = %s{}\nr := cbor.NewReader(%q, b)\n%s\nreturn r.End()\n}", t.Name(), name, get)
	return true
}

// codec collects the two sides of one message's encoding.
type codec struct {
	put, get strings.Builder
	fails    bool // an item may refuse to be appended
	loops    int  // how many we are in
	blobs    int  // strings of bytes
	more     bool // something else lies in memory of its own

	within []reflect.Type // the structs that are being written
	lost   error          // about the first field that the code would leave out
}

// both writes a line for each side. % stands for the Go expression e.
func (c *codec) both(e, put, get string) bool {
	c.put.WriteString(strings.ReplaceAll(put, "%", e) + "\n")
	c.get.WriteString(strings.ReplaceAll(get, "%", e) + "\n")
	return true
}

// structure writes a struct that is an array of its fields; false if it is a map, or holds what package cbor cannot say.
func (c *codec) structure(e string, t reflect.Type) bool {
	if slices.Contains(c.within, t) { // a recursive type stays with reflection
		return false
	}
	c.within = append(c.within, t)
	defer func() { c.within = c.within[:len(c.within)-1] }()
	c.lost = cmp.Or(c.lost, checkEmbedded(t))
	fields, array := flat(t)
	c.both(fmt.Sprint(len(fields)), "b = cbor.AppendArray(b, %)", "r.Array(%)")
	for _, f := range fields {
		if strings.Contains(f.Tag.Get("cbor"), "omit") || !c.value(e+"."+f.Name, f.Type) {
			return false
		}
	}
	return array
}

// flat lists the fields of a struct that are encoded, those of embedded structs in their place, with the path to each as its name.
func flat(t reflect.Type) (fields []reflect.StructField, array bool) {
	for i := range t.NumField() {
		f := t.Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("cbor"), ",")
		switch {
		case strings.Contains(options, "toarray"):
			array = true
		case isFlattened(f):
			inner, isArray := flat(f.Type)
			for _, in := range inner {
				in.Name = f.Name + "." + in.Name
				fields = append(fields, in)
			}
			array = array || isArray
		case name != "-" && f.IsExported():
			fields = append(fields, f)
		}
	}
	return fields, array
}

func isItem(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[cbor.Item]())
}

// isOdd says whether reflection would ask the type for its encoding, in a way that package cbor has not.
func isOdd(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[selfEncoding]()) || p.Implements(reflect.TypeFor[encoding.BinaryMarshaler]())
}

// value writes one value of any type.
func (c *codec) value(e string, t reflect.Type) bool {
	c.outside(t)
	switch {
	case t.Kind() == reflect.Pointer:
		return c.pointer(e, t.Elem())
	case isItem(t):
		c.fails = true
		c.lost = cmp.Or(c.lost, dropped.CheckType(t))
		return c.both(e, "if b, err = %.AppendCBOR(b); err != nil {\nreturn b, err\n}", "%.ReadCBOR(&r)")
	case isOdd(t):
		return false
	}
	switch t.Kind() {
	case reflect.Bool:
		return c.both(e, "b = cbor.AppendBool(b, bool(%))", "cbor.SetBool(&r, &%)")
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return c.both(e, "b = cbor.AppendUint(b, uint64(%))", "cbor.SetUint(&r, &%)")
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return c.both(e, "b = cbor.AppendInt(b, int64(%))", "cbor.SetInt(&r, &%)")
	case reflect.String:
		c.checkText(e)
		return c.both(e, "b = cbor.AppendText(b, string(%))", "cbor.SetText(&r, &%)")
	case reflect.Struct:
		return c.structure(e, t)
	case reflect.Slice, reflect.Array:
		return c.list(e, t)
	}
	return false
}

// outside notes what has memory of its own.
func (c *codec) outside(t reflect.Type) {
	switch k := t.Kind(); {
	case isItem(t), k == reflect.Pointer, k == reflect.String:
		c.more = true
	case k == reflect.Slice && t.Elem() == reflect.TypeFor[byte]():
		c.blobs++
	case k == reflect.Slice:
		c.more = true
	}
}

// pointer writes what a pointer leads to, or null.
func (c *codec) pointer(e string, t reflect.Type) bool {
	c.both(e, "if % == nil {\nb = append(b, cbor.Null)\n} else {", "if cbor.SetPointer(&r, &%) {")
	if t.Kind() != reflect.Struct {
		e = "(*" + e + ")"
	}
	return t.Kind() != reflect.Pointer && c.value(e, t) && c.both("", "}", "}")
}

// list writes a string of bytes, or a loop over the elements.
func (c *codec) list(e string, t reflect.Type) bool {
	slice := t.Kind() == reflect.Slice
	switch {
	case t.Elem() == reflect.TypeFor[byte]() && slice:
		return c.both(e, "b = cbor.AppendBytes(b, %)", "cbor.SetBytes(&r, &%)")
	case t.Elem() == reflect.TypeFor[byte]():
		return c.both(e, "b = cbor.AppendBytes(b, %[:])", "r.Fixed(%[:])")
	case t.Elem().Kind() == reflect.Uint8 || c.loops == len(indices):
		return false
	case slice:
		c.checkList(e)
		c.both(e, "b = cbor.AppendArray(b, len(%))", fmt.Sprintf("cbor.SetList(&r, &%%, %d)", least(t.Elem())))
	default:
		c.both(e, "b = cbor.AppendArray(b, len(%))", "r.Array(len(%))")
	}
	i := indices[c.loops : c.loops+1]
	c.loops++
	defer func() { c.loops-- }()
	c.both(e, "for "+i+" := range % {", "for "+i+" := range % {")
	return c.value(e+"["+i+"]", t.Elem()) && c.both("", "}", "}")
}

// indices are the variables of loops in loops.
const indices = "ijkl"

// least is how many bytes a value of the type takes at least, as far as its type says: what a list of them claims must be there.
func least(t reflect.Type) int {
	switch {
	case isItem(t) || t.Kind() == reflect.Pointer:
		return 1
	case t.Kind() == reflect.Array && t.Elem().Kind() == reflect.Uint8:
		return len(cbor.AppendBytes(nil, make([]byte, t.Len())))
	case t.Kind() == reflect.Array:
		return 1 + t.Len()*least(t.Elem())
	case t.Kind() == reflect.Struct:
		n := 1
		fields, _ := flat(t)
		for _, f := range fields {
			n += least(f.Type)
		}
		return n
	}
	return 1
}
