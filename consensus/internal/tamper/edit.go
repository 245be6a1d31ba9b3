package tamper

import "slices"

// Edit replaces a range of bytes in one message. Every value is valid.
type Edit struct {
	Sender  uint8  // modulo the number of members
	Message uint8  // counts the sender's facts, bodies, decisions and direct messages from 0
	Offset  uint16 // modulo the length of the message plus one
	Bytes   []byte // overwrite those from Offset on
	Shift   int8   // removes so many bytes more, or fewer if it is negative
}

func (e Edit) apply(raw []byte) []byte {
	from := int(e.Offset) % (len(raw) + 1)
	to := min(from+max(len(e.Bytes)+int(e.Shift), 0), len(raw))
	return slices.Concat(raw[:from], e.Bytes, raw[to:])
}
