package canon

import (
	"encoding"
	"encoding/binary"
	"fmt"
	"reflect"
	"strings"
	"unsafe"
)

// Plan says how values of one type become bytes, and bytes values. It is made once, and read by anybody.
type Plan struct {
	Size   uintptr
	Packed bool                                            // neither pointers nor padding: the bytes in memory are the value's identity
	Schema string                                          // the type's structure: kinds, and names of fields
	Put    func(b []byte, p unsafe.Pointer) []byte         // appends the value's bytes
	Take   func(b []byte, p unsafe.Pointer) ([]byte, bool) // sets the value from the beginning of b, and is the rest; false: not such a value
}

const (
	planDepthMax = 16
	lengthBytes  = 4
)

// PutAny is Put for a value in an interface, which must be of the plan's type.
func (p *Plan) PutAny(b []byte, x any) []byte {
	v := reflect.ValueOf(x)
	at := reflect.New(v.Type())
	at.Elem().Set(v)
	return p.Put(b, at.UnsafePointer())
}

// For is the plan of a type; see [Of].
func For[T any]() *Plan { return Of(reflect.TypeFor[T]()) }

// Of is the plan of a type. It panics if the type has none: that is a programmer's mistake, found when the program starts.
func Of(t reflect.Type) *Plan { return of(t, 0) }

func of(t reflect.Type, depth int) *Plan {
	if depth > planDepthMax {
		panic("canon: a type that contains itself, or is nested too deeply: " + t.String())
	}
	if custom(t) {
		return methodsPlan(t, depth)
	}
	switch t.Kind() {
	case reflect.Bool:
		return boolPlan()
	case reflect.Int:
		return machineWordPlan[int](t)
	case reflect.Uint:
		return machineWordPlan[uint](t)
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64,
		reflect.Float32, reflect.Float64:
		return wordPlan(t)
	case reflect.String:
		return stringPlan()
	case reflect.Array:
		return copyWhole(t, arrayPlan(t, depth))
	case reflect.Struct:
		return copyWhole(t, structPlan(t, depth))
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return bytesPlan()
		}
		return slicePlan(t, depth)
	case reflect.Pointer:
		return pointerPlan(t, depth)
	}
	panic("canon: no canonical bytes for " + t.String() + ": give it AppendBinary and UnmarshalBinary")
}

// A bool is one byte of 0 or 1; anything else would be a bool that Go does not know.
func boolPlan() *Plan {
	return &Plan{Size: 1, Packed: true, Schema: "bool",
		Put: func(b []byte, p unsafe.Pointer) []byte { return append(b, *(*byte)(p)) },
		Take: func(b []byte, p unsafe.Pointer) ([]byte, bool) {
			if len(b) < 1 || b[0] > 1 {
				return b, false
			}
			*(*byte)(p) = b[0]
			return b[1:], true
		}}
}

func wordPlan(t reflect.Type) *Plan {
	n := t.Size()
	return &Plan{Size: n, Packed: true, Schema: t.Kind().String(),
		Put: func(b []byte, p unsafe.Pointer) []byte {
			switch n {
			case 1:
				return append(b, *(*byte)(p))
			case 2:
				return binary.LittleEndian.AppendUint16(b, *(*uint16)(p))
			case 4:
				return binary.LittleEndian.AppendUint32(b, *(*uint32)(p))
			}
			return binary.LittleEndian.AppendUint64(b, *(*uint64)(p))
		},
		Take: func(b []byte, p unsafe.Pointer) ([]byte, bool) {
			if uintptr(len(b)) < n {
				return b, false
			}
			switch n {
			case 1:
				*(*byte)(p) = b[0]
			case 2:
				*(*uint16)(p) = binary.LittleEndian.Uint16(b)
			case 4:
				*(*uint32)(p) = binary.LittleEndian.Uint32(b)
			default:
				*(*uint64)(p) = binary.LittleEndian.Uint64(b)
			}
			return b[n:], true
		}}
}

// machineWordPlan encodes an int or a uint in 8 bytes on every machine. It refuses to decode a
// value that does not fit.
func machineWordPlan[T int | uint](t reflect.Type) *Plan {
	return &Plan{Size: t.Size(), Packed: true, Schema: t.Kind().String(),
		Put: func(b []byte, p unsafe.Pointer) []byte { return binary.LittleEndian.AppendUint64(b, uint64(*(*T)(p))) },
		Take: func(b []byte, p unsafe.Pointer) ([]byte, bool) {
			if len(b) < 8 {
				return b, false
			}
			n := binary.LittleEndian.Uint64(b)
			if uint64(T(n)) != n {
				return b, false
			}
			*(*T)(p) = T(n)
			return b[8:], true
		}}
}

func putLength(b []byte, n int) []byte { return binary.LittleEndian.AppendUint32(b, uint32(n)) }

// takeLength is a length that the rest of b can hold, so that a hostile one allocates nothing.
func takeLength(b []byte) (int, []byte, bool) {
	if len(b) < lengthBytes {
		return 0, b, false
	}
	n := binary.LittleEndian.Uint32(b)
	b = b[lengthBytes:]
	return int(n), b, uint64(n) <= uint64(len(b))
}

func stringPlan() *Plan {
	return &Plan{Size: unsafe.Sizeof(""), Schema: "string",
		Put: func(b []byte, p unsafe.Pointer) []byte {
			s := *(*string)(p)
			return append(putLength(b, len(s)), s...)
		},
		Take: func(b []byte, p unsafe.Pointer) ([]byte, bool) {
			n, b, ok := takeLength(b)
			if !ok {
				return b, false
			}
			*(*string)(p) = string(b[:n])
			return b[n:], true
		}}
}

func bytesPlan() *Plan {
	return &Plan{Size: unsafe.Sizeof([]byte{}), Schema: "bytes",
		Put: func(b []byte, p unsafe.Pointer) []byte {
			s := *(*[]byte)(p)
			return append(putLength(b, len(s)), s...)
		},
		Take: func(b []byte, p unsafe.Pointer) ([]byte, bool) {
			n, b, ok := takeLength(b)
			if !ok {
				return b, false
			}
			*(*[]byte)(p) = append([]byte(nil), b[:n]...)
			return b[n:], true
		}}
}

func arrayPlan(t reflect.Type, depth int) *Plan {
	e, n := of(t.Elem(), depth+1), t.Len()
	return &Plan{Size: t.Size(), Packed: e.Packed, Schema: fmt.Sprintf("[%d]%s", n, e.Schema),
		Put: func(b []byte, p unsafe.Pointer) []byte {
			for i := range n {
				b = e.Put(b, unsafe.Add(p, uintptr(i)*e.Size))
			}
			return b
		},
		Take: func(b []byte, p unsafe.Pointer) (rest []byte, ok bool) {
			for i := range n {
				if b, ok = e.Take(b, unsafe.Add(p, uintptr(i)*e.Size)); !ok {
					return b, false
				}
			}
			return b, true
		}}
}

func structPlan(t reflect.Type, depth int) *Plan {
	type member struct {
		*Plan
		off uintptr
	}
	var ms []member
	pl := &Plan{Size: t.Size(), Packed: true}
	var sig strings.Builder
	end := uintptr(0)
	for i := range t.NumField() {
		f := t.Field(i)
		m := member{of(f.Type, depth+1), f.Offset}
		pl.Packed = pl.Packed && m.Packed && f.Offset == end
		end = f.Offset + f.Type.Size()
		ms = append(ms, m)
		fmt.Fprintf(&sig, "%s %s;", f.Name, m.Schema)
	}
	pl.Packed = pl.Packed && end == t.Size()
	pl.Schema = "{" + sig.String() + "}"
	pl.Put = func(b []byte, p unsafe.Pointer) []byte {
		for _, m := range ms {
			b = m.Put(b, unsafe.Add(p, m.off))
		}
		return b
	}
	pl.Take = func(b []byte, p unsafe.Pointer) (rest []byte, ok bool) {
		for _, m := range ms {
			if b, ok = m.Take(b, unsafe.Add(p, m.off)); !ok {
				return b, false
			}
		}
		return b, true
	}
	return pl
}

// slicePlan keeps no difference between nil and empty.
func slicePlan(t reflect.Type, depth int) *Plan {
	e := of(t.Elem(), depth+1)
	type header struct {
		data     unsafe.Pointer
		len, cap int
	}
	if e.Size == 0 {
		panic("canon: a slice of nothing: " + t.String())
	}
	return &Plan{Size: t.Size(), Schema: "[]" + e.Schema,
		Put: func(b []byte, p unsafe.Pointer) []byte {
			h := (*header)(p)
			b = putLength(b, h.len)
			for i := range h.len {
				b = e.Put(b, unsafe.Add(h.data, uintptr(i)*e.Size))
			}
			return b
		},
		Take: func(b []byte, p unsafe.Pointer) (rest []byte, ok bool) {
			n, b, ok := takeLength(b)
			if !ok {
				return b, false
			}
			dst := reflect.NewAt(t, p).Elem()
			dst.SetZero()
			dst.Grow(min(n, len(b)/int(e.Size))) // n may be false, so reserve no more than the input's size
			h := (*header)(p)
			for i := range n {
				if i == h.cap {
					dst.Grow(1)
				}
				h.len++
				if b, ok = e.Take(b, unsafe.Add(h.data, uintptr(i)*e.Size)); !ok {
					return b, false
				}
			}
			return b, true
		}}
}

func pointerPlan(t reflect.Type, depth int) *Plan {
	e := of(t.Elem(), depth+1)
	return &Plan{Size: t.Size(), Schema: "*" + e.Schema,
		Put: func(b []byte, p unsafe.Pointer) []byte {
			to := *(*unsafe.Pointer)(p)
			if to == nil {
				return append(b, 0)
			}
			return e.Put(append(b, 1), to)
		},
		Take: func(b []byte, p unsafe.Pointer) ([]byte, bool) {
			if len(b) < 1 || b[0] > 1 {
				return b, false
			}
			if b[0] == 0 {
				*(*unsafe.Pointer)(p) = nil
				return b[1:], true
			}
			to := reflect.New(t.Elem())
			*(*unsafe.Pointer)(p) = to.UnsafePointer()
			return e.Take(b[1:], to.UnsafePointer())
		}}
}

func custom(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.BinaryAppender]()) &&
		reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.BinaryUnmarshaler]())
}

func customPlan(t reflect.Type) *Plan {
	return &Plan{Size: t.Size(), Schema: "custom " + t.String(),
		Put: func(b []byte, p unsafe.Pointer) []byte {
			at := len(b)
			b = putLength(b, 0)
			out, err := reflect.NewAt(t, p).Interface().(encoding.BinaryAppender).AppendBinary(b)
			if err != nil {
				panic(fmt.Sprintf("canon: bytes of a %s: %v", t, err))
			}
			binary.LittleEndian.PutUint32(out[at:], uint32(len(out)-at-lengthBytes))
			return out
		},
		Take: func(b []byte, p unsafe.Pointer) ([]byte, bool) {
			n, b, ok := takeLength(b)
			if !ok || reflect.NewAt(t, p).Interface().(encoding.BinaryUnmarshaler).UnmarshalBinary(b[:n:n]) != nil {
				return b, false
			}
			return b[n:], true
		}}
}
