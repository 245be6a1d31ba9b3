package peersharing

import (
	"fmt"
	"strings"
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
)

//go:generate go run github.com/synodkit/synod/p2p/protogen -unexported

// The limits of what is told.
const (
	AddrsMax     = 32  // in an answer
	AddrBytesMax = 200 // of one address
	limit        = 10 * time.Second
)

// Protocol is the table.
func Protocol() *table.Protocol {
	idle, asked := []table.StateID{"Idle"}, []table.StateID{"Asked"}
	const most = "addresses asked for"
	return &table.Protocol{
		Name: "peersharing", Version: 1, Initial: "Idle",
		States: []table.State{
			{Name: "Idle", Agency: table.Initiator, BytesMax: 256, Timeout: limit},
			{Name: "Asked", Agency: table.Responder, BytesMax: AddrsMax*(AddrBytesMax+2) + 8, Timeout: limit},
			{Name: "Done"},
		},
		Values: []table.Value{{Name: most, Max: AddrsMax}},
		Messages: []table.MessageSpec{
			{Tag: 0, Name: "Ask", From: idle, To: "Asked", New: table.New[MsgAsk], Rules: []table.Rule{
				{Op: table.Within, Field: "Most", Of: number, Min: 1, Max: AddrsMax},
				{Op: table.Set, Field: "Most", Of: number, Value: most},
			}},
			{Tag: 1, Name: "Peers", From: asked, To: "Idle", New: table.New[MsgPeers], Rules: []table.Rule{
				{Op: table.AtMost, Field: "len(Addrs)", Of: number, Value: most},
			}},
			{Tag: 2, Name: "Done", From: idle, To: "Done", New: table.New[MsgDone]},
		},
	}
}

// number is how many addresses a message asks for or has.
func number(m table.Message) uint64 {
	if ask, ok := m.(*MsgAsk); ok {
		return uint64(ask.Most)
	}
	return uint64(len(m.(*MsgPeers).Addrs))
}

// MsgAsk asks for addresses.
type MsgAsk struct {
	_    struct{} `cbor:",toarray"`
	Most uint8
	Addr string // where the asker is reached; empty: nowhere
}

// MsgPeers tells some.
type MsgPeers struct {
	_     struct{} `cbor:",toarray"`
	Addrs []string // strictly ascending, which says nothing about them
}

// MsgDone ends the session.
type MsgDone struct{}

// ParseFrom implements table.Message.
func (m *MsgAsk) ParseFrom(b []byte) error {
	if err := table.ParseBody(b, m); err != nil {
		return err
	}
	if m.Addr == "" {
		return nil
	}
	return CheckAddr(m.Addr)
}

// ParseFrom implements table.Message.
func (m *MsgPeers) ParseFrom(b []byte) error {
	if err := table.ParseBody(b, m); err != nil {
		return err
	}
	for i, a := range m.Addrs {
		if err := CheckAddr(a); err != nil {
			return err
		}
		if i > 0 && a <= m.Addrs[i-1] {
			return fmt.Errorf("peersharing: %q after %q", a, m.Addrs[i-1])
		}
	}
	return nil
}

// CheckAddr is an error unless a has the form of an address that may be told: 1 to AddrBytesMax printable bytes of ASCII without a space, which end in an
// identity.
func CheckAddr(a string) error {
	if len(a) > AddrBytesMax || PeerOf(a) == "" {
		return fmt.Errorf("peersharing: address %.40q: want 1 to %d bytes that end in an identity", a, AddrBytesMax)
	}
	for i := range len(a) {
		if a[i] <= ' ' || a[i] > '~' {
			return fmt.Errorf("peersharing: address %.40q: byte %#x", a, a[i])
		}
	}
	return nil
}

// PeerOf is the identity that an address leads to.
func PeerOf(addr string) p2p.PeerID { return p2p.PeerID(addr[strings.LastIndexByte(addr, '/')+1:]) }
