package show

import (
	"encoding/binary"
	"fmt"
	"strconv"
)

const (
	hexMax    = 32 // bytes
	prefixMin = 4  // fewer bytes of text before binary data are likely to be an accident
)

// Bytes returns b as text, in CBOR's diagnostic notation or in hexadecimal, whichever fits it.
func Bytes(b []byte) string {
	n := textPrefix(b)
	switch {
	case n == len(b) || n >= LineMax:
		return Line(quoted(string(b[:n])))
	case n >= prefixMin || n > 0 && b[n] == 0: // a key, such as a name and an index
		return Line(quoted(string(b[:n])) + "+" + hexadecimal(b[n:]))
	}
	if text, ok := decoded(b); ok {
		return Line(text)
	}
	return hexadecimal(b)
}

// quoted spares JSON the escapes of its quotation marks.
func quoted(text string) string {
	plain := strconv.Quote(text)
	if len(plain) > len(text)+2 && strconv.CanBackquote(text) {
		return "`" + text + "`"
	}
	return plain
}

// hexadecimal adds the value of a small big-endian integer, so that an error's number can be found.
func hexadecimal(b []byte) string {
	switch {
	case len(b) > hexMax:
		return fmt.Sprintf("%#x%s(%d bytes)", b[:hexMax], cut, len(b))
	case len(b) == 8 && b[0] == 0:
		return fmt.Sprintf("%#x(%d)", b, binary.BigEndian.Uint64(b))
	case len(b) == 4 && b[0] == 0:
		return fmt.Sprintf("%#x(%d)", b, binary.BigEndian.Uint32(b))
	}
	return fmt.Sprintf("%#x", b)
}
