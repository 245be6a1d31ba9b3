package codec

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"
	"reflect"

	fxamacker "github.com/fxamacker/cbor/v2"
)

// pruner copies well-formed CBOR without the zero fields of a shape, and finds what the library would
// drop silently. It works on bytes, so it does not depend on a type's own encoding methods. Where
// the input is of another type altogether, it copies it for the library to refuse.
type pruner struct {
	in, out []byte
	sender  Optionals
	exact   bool // the input is sparse, so each of its fields is set
	discard bool // only check
	seen    int  // fields of structs and entries of maps
	err     error
}

func (p *pruner) emit(b []byte) {
	if !p.discard {
		p.out = append(p.out, b...)
	}
}

// consumed returns the input that was read since it was at from.
func (p *pruner) consumed(from []byte) []byte { return from[:len(from)-len(p.in)] }

func (p *pruner) head() (major byte, n uint64) {
	if p.err == nil && p.in[0]&0x1f == indefinite {
		p.err = errors.New("an item has an indefinite length")
	}
	if p.err == nil {
		major, n, p.in = readHead(p.in)
	}
	return major, n
}

// value copies one item, and reports whether it decodes to the zero value. parent is the key of the
// innermost field around it.
func (p *pruner) value(s *shape, parent []byte) (zero bool) {
	from := p.in
	switch {
	case p.err != nil:
		return false
	case s.kind == opaqueKind || from[0] == nullByte:
		return p.leaf(s) || s.kind != opaqueKind
	case s.kind == pointerKind:
		p.value(s.elem, parent)
		return false
	}
	switch major, n := p.head(); {
	case major == majorMap && s.kind == structKind:
		return p.fields(s, n, parent)
	case s.typ.Kind() == reflect.Array && (major == majorArray || major == majorBytes) && n > uint64(s.length):
		p.err = fmt.Errorf("%d elements do not fit a %v", n, s.typ)
	case major == majorBytes && s.typ.Kind() == reflect.Array && s.elem.typ.Kind() == reflect.Uint8:
		zero, p.in = allZero(p.in[:n]), p.in[n:]
		p.emit(p.consumed(from))
	case major == majorMap && s.kind == mapKind, major == majorArray && (s.kind == listKind || s.kind == tupleKind && n == uint64(len(s.fields))):
		p.emit(p.consumed(from))
		return p.elements(s, n, parent) && !s.nillable()
	case major == majorTag:
		p.emit(p.consumed(from))
		p.value(s, parent)
	case rounds(s, from[0], major, n):
		p.err = fmt.Errorf("%s does not fit a %v", describe(p.consumed(from)), s.typ)
	default:
		p.in = from
		return p.leaf(s)
	}
	return zero
}

// rounds reports whether a number would lose digits in a float. Encoders write the shortest float.
func rounds(s *shape, first, major byte, n uint64) bool {
	if major == majorNegative {
		n++
	} else if major != majorUint {
		return first == float64Byte && s.typ.Kind() == reflect.Float32
	}
	digits := bits.Len64(n) - bits.TrailingZeros64(n)
	return digits > 24 && s.typ.Kind() == reflect.Float32 || digits > 53 && s.typ.Kind() == reflect.Float64
}

func (p *pruner) leaf(s *shape) (zero bool) {
	from := p.in
	p.skip(nil)
	p.emit(p.consumed(from))
	return bytes.Equal(p.consumed(from), s.zero)
}

func (p *pruner) elements(s *shape, n uint64, parent []byte) (zero bool) {
	zero = true
	for i := uint64(0); i < n && p.err == nil; i++ {
		element := s.elem
		switch s.kind {
		case mapKind:
			p.seen++
			p.value(s.key, parent)
		case tupleKind:
			element, zero = s.fields[i].shape, zero && !s.fields[i].indirect
		}
		zero = p.value(element, parent) && zero
	}
	return zero
}

func (p *pruner) fields(s *shape, n uint64, parent []byte) (zero bool) {
	head, count := len(p.out), 0
	p.emit([]byte{majorMap})
	for range n {
		start, key := len(p.out), p.key()
		if p.err != nil {
			return false
		}
		p.seen++
		f := s.fieldFor(key)
		if f == nil {
			if !p.skipField(parent, key) || p.exact {
				p.err = fmt.Errorf("%v has no field %s", s.name(), describe(key))
			}
			continue
		}
		switch p.emit(f.key); {
		case !p.value(f.shape, key) || f.indirect:
			count++
		case p.exact && p.err == nil && f.kind != opaqueKind:
			p.err = fmt.Errorf("field %s of %v is set, but a %v cannot tell its value from none", describe(key), s.name(), f.typ)
		default:
			p.out = p.out[:start]
		}
	}
	if !p.discard {
		p.out = setMapHead(p.out, head, count)
	}
	return count == 0
}

func (p *pruner) key() []byte {
	from := p.in
	p.skip(nil)
	return p.consumed(from)
}

// skipField is skip for the value of a field, which the sender may have declared optional.
func (p *pruner) skipField(parent, key []byte) (zero bool) {
	null := p.err == nil && p.in[0] == nullByte
	return p.skip(key) && (null || !p.sender.has(parent, key))
}

// skip reads one item, and reports whether it could be the zero value of some type.
func (p *pruner) skip(parent []byte) (zero bool) {
	from := p.in
	major, n := p.head()
	switch zero = p.err == nil; {
	case !zero:
	case major == majorBytes, major == majorText:
		zero, p.in = n == 0 || major == majorBytes && allZero(p.in[:n]), p.in[n:]
	case major == majorArray:
		for range n {
			zero = p.skip(parent) && zero
		}
	case major == majorMap:
		for range n {
			zero = p.skipField(parent, p.key()) && zero
		}
	case major == majorTag:
		p.skip(parent)
		return false
	default:
		return n == 0 && major != majorNegative || from[0] == falseByte || from[0] == nullByte
	}
	return zero
}

// describe returns a short item in CBOR's diagnostic notation, and the start of any other.
func describe(item []byte) string {
	item = item[:min(len(item), 128)]
	if text, err := fxamacker.Diagnose(item); err == nil {
		return text
	}
	return fmt.Sprintf("%q", item)
}
