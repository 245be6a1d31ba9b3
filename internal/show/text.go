package show

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// LineMax is the most bytes that a line has.
const LineMax = 240

const cut = "..."

// Line returns the beginning of text, with escapes for all that is not printable.
func Line(text string) string {
	var b strings.Builder
	for _, r := range text {
		next := escaped(r)
		if b.Len()+len(next) > LineMax-len(cut) {
			return b.String() + cut
		}
		b.WriteString(next)
	}
	return b.String()
}

// Text returns all of text, with escapes for what a terminal could obey. Line feeds and tabs stay.
func Text(text string) string {
	var b strings.Builder
	for _, r := range text {
		if r == '\n' || r == '\t' {
			b.WriteRune(r)
		} else {
			b.WriteString(escaped(r))
		}
	}
	return b.String()
}

func escaped(r rune) string {
	if strconv.IsPrint(r) {
		return string(r)
	}
	return strings.Trim(strconv.QuoteRune(r), "'")
}

// textPrefix returns how many bytes at the start of b are text, counting no further than a line needs.
func textPrefix(b []byte) int {
	n := 0
	for n < len(b) && n < LineMax {
		r, size := utf8.DecodeRune(b[n:])
		isText := strconv.IsPrint(r) || r == '\n' || r == '\t'
		if r == utf8.RuneError || !isText {
			break
		}
		n += size
	}
	return n
}
