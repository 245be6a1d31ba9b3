package machine

import (
	"bytes"
	"fmt"
	"io"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
)

// ProtocolID returns the protocol that a runner with the given Config.Name takes on its network.
func ProtocolID(name string) string { return protocol(name).ID() }

// partBytesMax bounds a frame. A session limits the time for one, which a whole message could exceed on a
// slow link however often it is repeated.
const partBytesMax = 32 << 10

// protocol is a one-way stream of messages. The receiver slows the sender by not reading.
func protocol(name string) *table.Protocol {
	open := []table.StateID{"Open"}
	return &table.Protocol{
		Name: name, Version: 1, Initial: "Open",
		States: []table.State{{Name: "Open", Agency: table.Initiator, BytesMax: partBytesMax + 1, Timeout: table.Forever}, {Name: "Done"}},
		Messages: []table.MessageSpec{
			{Tag: 0, Name: "Message", From: open, To: "Open", New: table.New[frame]},
			{Tag: 1, Name: "Done", From: open, To: "Done", New: table.New[done]},
			{Tag: 2, Name: "Part", From: open, To: "Open", New: table.New[part]},
		},
	}
}

// frame is a whole message, or the end of one.
type frame struct{ body []byte }

func (*frame) Tag() byte                           { return 0 }
func (m *frame) AppendTo(b []byte) ([]byte, error) { return append(b, m.body...), nil }
func (m *frame) ParseFrom(b []byte) error          { m.body = bytes.Clone(b); return nil }

// part is a piece of a message that the next frame continues.
type part struct{ frame }

func (*part) Tag() byte { return 2 }

type done struct{ table.Empty }

func (*done) Tag() byte { return 1 }

// describe lets the report of a simulation show the next message.
func describe(stream p2p.Stream, body []byte) {
	if recorded, ok := stream.(interface{ Describe(body []byte) }); ok {
		recorded.Describe(body)
	}
}

func sendMessage(s *p2p.Session, body []byte) error {
	for ; len(body) > partBytesMax; body = body[partBytesMax:] {
		if err := s.Send(&part{frame{body[:partBytesMax]}}); err != nil {
			return err
		}
	}
	return s.Send(&frame{body})
}

func receiveMessage(s *p2p.Session, bytesMax int) (body []byte, _ error) {
	for last := false; !last; {
		received, err := s.Recv()
		if err != nil {
			return nil, err
		}
		switch m := received.(type) {
		case *part:
			body = append(body, m.body...)
		case *frame:
			body, last = append(body, m.body...), true
		default:
			return nil, io.EOF
		}
		if len(body) > bytesMax {
			return nil, fmt.Errorf("machine: received a message of at least %d bytes, Config.MessageBytesMax is %d", len(body), bytesMax)
		}
	}
	return body, nil
}
