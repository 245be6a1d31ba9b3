package numbered

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/synodkit/synod/internal/show"
	"github.com/synodkit/synod/p2p/table"
)

// The tags of *frames. p2p/request/PROTOCOL.md has their format.
const (
	tagQuestion byte = iota
	tagAnswer
	tagFailure
	tagPart
	tagCancel
	tagReady
)

const (
	numberBytes = 8
	sizeBytes   = 4
	headBytes   = 1 + numberBytes + sizeBytes // the longest, with its tag
	lengthBytes = 4                           // that table.Frames puts before each frame

	// partBytes is the most of a message that one frame carries. Such a frame fills one write of a p2p.Session.
	partBytes = 32_000
)

// declineBit in the number of a Cancel gives up only the answer, and lets the reply go on.
const declineBit = 1 << 63

// frame is the unit in which calls share a stream.
type frame struct {
	tag    byte
	number uint64 // of the call
	size   int    // of the whole question or answer, in its first frame
	data   []byte // a part of a question or an answer, or the code of a failure
	text   string // the contents for people; it is not sent
	last   bool   // of its message; it is not sent either
}

// Contents returns what a simulation's report shows.
func (f *frame) Contents() show.Contents { return show.Contents(f.text) }

// begins reports whether the frame is the first of a question or an answer.
func (f *frame) begins() bool { return f.tag == tagQuestion || f.tag == tagAnswer }

// Tag implements table.Message.
func (f *frame) Tag() byte { return f.tag }

// AppendTo implements table.Message.
func (f *frame) AppendTo(b []byte) ([]byte, error) {
	b = binary.BigEndian.AppendUint64(b, f.number)
	if f.begins() {
		b = binary.BigEndian.AppendUint32(b, uint32(f.size))
	}
	return append(b, f.data...), nil
}

// ParseFrom implements table.Message.
func (f *frame) ParseFrom(b []byte) error {
	head := numberBytes
	if f.begins() {
		head += sizeBytes
	}
	if len(b) < head {
		return fmt.Errorf("a body of %d bytes, minimum is %d", len(b), head)
	}
	f.number = binary.BigEndian.Uint64(b)
	data, want := b[head:], 0
	switch f.tag {
	case tagQuestion, tagAnswer:
		size := binary.BigEndian.Uint32(b[numberBytes:])
		if size > bytesMax { // an int may have 32 bits
			return fmt.Errorf("a message of %d bytes, limit is %d", size, bytesMax)
		}
		f.size = int(size)
		want = min(f.size, partBytes)
	case tagPart:
		want = min(len(data), partBytes) // only its assembly knows how much is left
	case tagFailure:
		want = 1
	}
	if len(data) != want {
		return fmt.Errorf("%d bytes of data, want %d", len(data), want)
	}
	f.data = slices.Clone(data)
	return nil
}

// direction returns the table of what one side sends: a single state, in which only that side speaks.
// The states have the names that metrics know from request.Kind.
func direction(name string, speaker table.Agency) *table.Protocol {
	state := table.StateID("Idle")
	tags := []byte{tagQuestion, tagPart, tagCancel}
	if speaker == table.Responder {
		state = "Asked"
		tags = []byte{tagAnswer, tagFailure, tagPart, tagReady}
	}
	p := &table.Protocol{
		Name:    name,
		Initial: state,
		States:  []table.State{{Name: state, Agency: speaker, BytesMax: headBytes + partBytes, Timeout: table.Forever}},
	}
	names := []string{tagQuestion: "Question", tagAnswer: "Answer", tagFailure: "Failure", tagPart: "Part", tagCancel: "Cancel", tagReady: "Ready"}
	for _, tag := range tags {
		p.Messages = append(p.Messages, table.MessageSpec{
			Tag: tag, Name: names[tag], From: []table.StateID{state}, To: state,
			New: func() table.Message { return &frame{tag: tag} },
		})
	}
	return p
}
