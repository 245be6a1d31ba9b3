package textfile

import (
	"bytes"
	"errors"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrEncoding is the error of a text that [Decode] does not read.
var ErrEncoding = errors.New("the text begins like UTF-16 without a byte order mark, or like UTF-32: save it as UTF-8")

// Decode removes a byte order mark, and converts the UTF-16 that one announces to UTF-8. All other bytes stay
// as they are, also line endings and invalid UTF-8. Replacing that would change a passphrase in Latin-1.
// It returns [ErrEncoding] if there is a zero among the first two bytes of the result.
func Decode(raw []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), raw)
	// No format allows that zero, but a parser's error would not name the cause. Up to v0.8.0 it meant UTF-16,
	// and such a file must not silently become another passphrase.
	if bytes.Contains(text[:min(2, len(text))], []byte{0}) {
		return nil, ErrEncoding
	}
	return text, err
}

// lineAt returns the number of the line that holds a byte offset.
func lineAt(text []byte, offset int64) int {
	return 1 + bytes.Count(text[:min(max(offset, 0), int64(len(text)))], []byte("\n"))
}
