package allocation

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"unicode/utf16"
)

// decodeText returns raw as UTF-8 with LF line endings and without byte order marks. It recognizes
// UTF-16 by its mark, or by a first character that is ASCII.
//
// This is part of a stored format, and must not change. A genesis holds its file of balances as it was
// saved, and nodes read that at each start. Other files go through textfile.Decode.
func decodeText(raw []byte) ([]byte, error) {
	starts := func(prefix string) bool { return bytes.HasPrefix(raw, []byte(prefix)) }
	big := starts("\xfe\xff") || starts("\x00")
	switch {
	case starts("\xff\xfe\x00\x00"), starts("\x00\x00\xfe\xff"):
		return nil, errors.New("the encoding is UTF-32: save the file as UTF-8")
	case big, starts("\xff\xfe"), len(raw) > 1 && raw[1] == 0:
		if len(raw)%2 != 0 {
			return nil, errors.New("the UTF-16 text ends in the middle of a character")
		}
		var order binary.ByteOrder = binary.LittleEndian
		if big {
			order = binary.BigEndian
		}
		units := make([]uint16, len(raw)/2)
		if _, err := binary.Decode(raw, order, units); err != nil {
			return nil, err
		}
		raw = []byte(string(utf16.Decode(units)))
	}
	text := strings.ReplaceAll(strings.ReplaceAll(string(raw), "\r\n", "\n"), "\r", "\n")
	return []byte(strings.TrimLeft(text, "\ufeff")), nil
}
