package show

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// This file does without the CBOR library. Importing that would add a module to the packages of the
// simulator, and so stop the build of a released program until its author has run go mod tidy.

const decodedMax = 4096 // bytes

// The major types of RFC 8949.
const (
	majorUnsigned = iota
	majorNegative
	majorBytes
	majorText
	majorArray
	majorMap
	majorTag
	majorSimple
)

// decoded returns b in CBOR's diagnostic notation. It accepts only arrays and maps, since almost any
// short data is some other item of CBOR. It knows neither floating point nor indefinite lengths.
func decoded(b []byte) (text string, ok bool) {
	major := b[0] >> 5
	if len(b) < 2 || len(b) > decodedMax || major != majorArray && major != majorMap {
		return "", false
	}
	d := diagnosis{rest: b}
	if !d.item() || len(d.rest) > 0 {
		return "", false
	}
	return d.text.String(), true
}

// diagnosis moves items from rest to text. Its methods report whether the item was well formed.
type diagnosis struct {
	rest []byte
	text strings.Builder
}

func (d *diagnosis) take(n uint64) (_ []byte, ok bool) {
	if n > uint64(len(d.rest)) {
		return nil, false
	}
	taken := d.rest[:n]
	d.rest = d.rest[n:]
	return taken, true
}

func (d *diagnosis) head() (major byte, argument uint64, ok bool) {
	first, ok := d.take(1)
	if !ok {
		return 0, 0, false
	}
	major, info := first[0]>>5, first[0]&31
	if info < 24 {
		return major, uint64(info), true
	}
	if info > 27 || major == majorSimple { // an indefinite length, a reserved value or a float
		return 0, 0, false
	}
	digits, ok := d.take(1 << (info - 24))
	for _, digit := range digits {
		argument = argument<<8 | uint64(digit)
	}
	return major, argument, ok
}

func (d *diagnosis) item() bool {
	major, n, ok := d.head()
	if !ok {
		return false
	}
	switch major {
	case majorUnsigned:
		fmt.Fprint(&d.text, n)
	case majorNegative:
		fmt.Fprint(&d.text, -1-int64(n))
		return int64(n) >= 0
	case majorBytes:
		content, ok := d.take(n)
		fmt.Fprintf(&d.text, "h'%x'", content)
		return ok
	case majorText:
		content, ok := d.take(n)
		d.text.WriteString(strconv.Quote(string(content)))
		return ok && utf8.Valid(content)
	case majorArray:
		return d.list("[", n, d.item, "]")
	case majorMap:
		return d.list("{", n, d.pair, "}")
	case majorTag:
		return d.list(fmt.Sprint(n, "("), 1, d.item, ")")
	case majorSimple:
		name, known := map[uint64]string{20: "false", 21: "true", 22: "null"}[n]
		d.text.WriteString(name)
		return known
	}
	return true
}

func (d *diagnosis) pair() bool {
	if !d.item() {
		return false
	}
	d.text.WriteString(": ")
	return d.item()
}

// list ends soon also for a false length, because each element takes at least one byte.
func (d *diagnosis) list(open string, length uint64, element func() bool, end string) bool {
	d.text.WriteString(open)
	for i := range length {
		if i > 0 {
			d.text.WriteString(", ")
		}
		if !element() {
			return false
		}
	}
	d.text.WriteString(end)
	return true
}
