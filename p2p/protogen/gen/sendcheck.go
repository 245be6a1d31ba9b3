package gen

import (
	"bytes"
	"fmt"
	"strings"
)

// A generated encoder refuses what its decoder would, because the receiver counts such a message as
// a violation. The error is cbor.ErrEncoding, as with reflection.

// listMax is the length of the longest list that package cbor decodes.
const listMax = 1 << 16

// checkText makes the encoder refuse the string e unless it is UTF-8.
func (c *codec) checkText(e string) {
	c.refuse("!utf8.ValidString(string("+e+"))", e, "is not UTF-8: %.32q", "string("+e+")")
}

// checkList makes the encoder refuse the slice e if it is too long.
func (c *codec) checkList(e string) {
	c.refuse(fmt.Sprintf("len(%s) > %d", e, listMax), e, fmt.Sprintf("has %%d elements, limit is %d", listMax), "len("+e+")")
}

func (c *codec) refuse(condition, e, format, arg string) {
	format = "%w: " + strings.Replace(e, "m.", "", 1) + " " + format
	fmt.Fprintf(&c.put, "if %s {\nreturn b, fmt.Errorf(%q, cbor.ErrEncoding, %s)\n}\n", condition, format, arg)
}

// checkImports returns the import lines that the checks in code need.
func checkImports(code []byte) (lines string) {
	if bytes.Contains(code, []byte("fmt.Errorf(")) {
		lines += "\"fmt\"\n"
	}
	if bytes.Contains(code, []byte("utf8.ValidString(")) {
		lines += "\"unicode/utf8\"\n"
	}
	return lines
}
