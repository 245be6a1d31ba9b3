package wire

import (
	"encoding/binary"
	"fmt"
)

// reader takes big-endian fields from bytes. After the first error it returns zero values.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) take(n uint64) []byte {
	if r.err == nil && n > uint64(len(r.rest)) {
		r.err = fmt.Errorf("a field of %d bytes, and %d are left", n, len(r.rest))
	}
	if r.err != nil {
		return nil
	}
	field := r.rest[:n:n]
	r.rest = r.rest[n:]
	return field
}

func (r *reader) number(bytes uint64) (n uint64) {
	for _, b := range r.take(bytes) {
		n = n<<8 | uint64(b)
	}
	return n
}

func (r *reader) atMost(what string, bytes, limit uint64) uint64 {
	n := r.number(bytes)
	if n > limit {
		r.err = fmt.Errorf("%s is %d, limit is %d", what, n, limit)
		return 0
	}
	return n
}

func (r *reader) sized() []byte { return r.take(r.number(4)) }

func appendSized(b, field []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(field))), field...)
}

// sizedBytes returns how many bytes appendSized adds for the fields.
func sizedBytes(fields ...[]byte) (n int) {
	for _, field := range fields {
		n += 4 + len(field)
	}
	return n
}
