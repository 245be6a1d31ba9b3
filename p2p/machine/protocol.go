package machine

import (
	"bytes"

	"github.com/synodkit/synod/p2p/table"
)

// ProtocolID returns what libp2p.Config.Protocols must list for a runner with the given Config.Name.
func ProtocolID(name string) string { return protocol(name, 1).ID() }

// protocol is a one-way stream of messages. The receiver slows the sender by not reading.
func protocol(name string, messageBytesMax int) *table.Protocol {
	open := []table.StateID{"Open"}
	return &table.Protocol{
		Name: name, Version: 1, Initial: "Open",
		States: []table.State{{Name: "Open", Agency: table.Initiator, BytesMax: messageBytesMax + 1, Timeout: table.Forever}, {Name: "Done"}},
		Messages: []table.MessageSpec{
			{Tag: 0, Name: "Message", From: open, To: "Open", New: table.New[frame]},
			{Tag: 1, Name: "Done", From: open, To: "Done", New: table.New[done]},
		},
	}
}

type frame struct{ body []byte }

func (*frame) Tag() byte                           { return 0 }
func (m *frame) AppendTo(b []byte) ([]byte, error) { return append(b, m.body...), nil }
func (m *frame) ParseFrom(b []byte) error          { m.body = bytes.Clone(b); return nil }

type done struct{ table.Empty }

func (*done) Tag() byte { return 1 }
