package display

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/bidi"
)

const (
	// marksMax is how many combining marks a character may have. A higher pile covers the lines around it.
	marksMax = 4

	blankBraille = '\u2800'
	nullNotehead = '\U0001d159'
)

// Escape replaces what is not printable by Go's escape sequences: control characters, those that
// change the direction of text or show nothing, combining marks without a character to carry them,
// and bytes that are not UTF-8. Its result needs no further escaping.
func Escape(text string) string {
	var out strings.Builder
	marksLeft := 0 // for the character before
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		invalid := r == utf8.RuneError && size == 1
		switch {
		case invalid, !unicode.IsPrint(r), isBlank(r), isMark(r) && marksLeft == 0:
			out.WriteString(strings.Trim(strconv.QuoteToASCII(text[:size]), `"`))
			marksLeft = 0
		case isMark(r):
			out.WriteRune(r)
			marksLeft--
		case r == ' ': // a mark on it could hide between the two spaces of a gap
			out.WriteRune(r)
			marksLeft = 0
		default:
			out.WriteRune(r)
			marksLeft = marksMax
		}
		text = text[size:]
	}
	return out.String()
}

// escapeValue also escapes each space that follows another. Only a gap ends a label or a cell, so text
// without one passes for neither, even where a terminal disagrees about widths and begins a line with it.
// A pager can do that too, since the command cannot see its width.
func escapeValue(text string) string {
	text = Escape(text)
	var out strings.Builder
	for i := range len(text) {
		if i > 0 && text[i-1:i+1] == gap {
			out.WriteString(`\x20`)
		} else {
			out.WriteByte(text[i])
		}
	}
	return out.String()
}

// isBlank reports whether a character counts as printable but shows nothing, such as a Hangul filler.
func isBlank(r rune) bool {
	return r == blankBraille || r == nullNotehead || unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r)
}

func isMark(r rune) bool { return unicode.In(r, unicode.Mn, unicode.Me) }

// HasRightToLeft reports whether text has a character that makes a terminal reorder the numbers around it.
func HasRightToLeft(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool {
		properties, _ := bidi.LookupRune(r)
		class := properties.Class()
		return class == bidi.R || class == bidi.AL || class == bidi.AN
	})
}
