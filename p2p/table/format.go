package table

import (
	"encoding/binary"
	"math"
)

// Format says how messages stand in a stream: the driver's first step, which costs nothing that the peer has not sent, and comes before any body is
// decoded. Frames is the one that this module's protocols speak; another lets a session talk to nodes that are not ours.
type Format interface {
	// Append adds a message to b, and says its size: what counts for State.BytesMax.
	Append(b []byte, m Message) (out []byte, size int, err error)
	// Scan looks at b, the beginning of what is left of a stream, for the first message. It is asked again when more has come. An error says that no message
	// can begin so.
	Scan(b []byte) (Head, error)
}

// Head is what is known of a message by its first bytes.
type Head struct {
	Tag  int // of the message; -1 while it is not known
	Size int // what counts for State.BytesMax; while End is not known, it may be less than the message will have
	Body int // the body begins here
	End  int // and the message ends here; 0 while that is not known
	Need int // while Tag or End is not known: Scan can say more once there are so many bytes
}

// Frames is the format u32 length (big endian), tag, body; length counts tag and body, and is the message's size.
type Frames struct{}

const lengthBytes = 4

// Append implements Format.
func (Frames) Append(b []byte, m Message) ([]byte, int, error) {
	start := len(b)
	b, err := m.AppendTo(append(b, 0, 0, 0, 0, m.Tag()))
	size := len(b) - start - lengthBytes
	if err != nil || uint64(size) > math.MaxUint32 {
		return b, size, err
	}
	binary.BigEndian.PutUint32(b[start:], uint32(size))
	return b, size, nil
}

// Scan implements Format.
func (Frames) Scan(b []byte) (Head, error) {
	if len(b) < lengthBytes {
		return Head{Tag: -1, Need: lengthBytes}, nil
	}
	size := int(min(uint64(binary.BigEndian.Uint32(b)), math.MaxInt-lengthBytes)) // an int may have 32 bits
	h := Head{Tag: -1, Size: size, Body: lengthBytes + 1, End: lengthBytes + size, Need: lengthBytes + 1}
	if len(b) > lengthBytes {
		h.Tag = int(b[lengthBytes])
	}
	return h, nil
}

// Whole is Scan for a buffer that begins with a whole message, as most do: its tag, and where its body begins and ends. end is 0 if not all of it is here.
func (Frames) Whole(b []byte) (tag, body, end int) {
	if len(b) <= lengthBytes {
		return -1, 0, 0
	}
	size := uint64(binary.BigEndian.Uint32(b))
	if size == 0 || size > uint64(len(b)-lengthBytes) {
		return -1, 0, 0
	}
	return int(b[lengthBytes]), lengthBytes + 1, lengthBytes + int(size)
}

// Step is one message as it passes a session.
type Step struct {
	*MessageSpec
	Protocol string  // the table's name
	State    StateID // where it is sent
	Bytes    int     // its size by the Format
	Sent     bool    // by us; otherwise it comes from the peer
}
