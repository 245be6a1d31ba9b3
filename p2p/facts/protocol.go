package facts

import (
	"fmt"
	"time"

	"github.com/synodkit/synod/p2p/table"
)

//go:generate go run github.com/synodkit/synod/p2p/protogen -unexported

// The limits that both sides hold each other to.
const (
	FactBytesMax   = 1<<20 + 1<<17 // a block of 1 MiB, and the signatures of a thousand
	FactsMax       = 1 << 12       // in a window
	BytesMax       = 8 << 20       // in a window
	filterBytesMax = 256
)

const (
	messageFacts = 256      // in one message
	messageBytes = 64 << 10 // of several facts in one message
	grantsMax    = 1024     // under way: two windows, and the receipts of a slow client
	patienceMax  = time.Second
	beginLimit   = 10 * time.Second
	closeLimit   = 5 * time.Second
)

// Urgency orders what waits to be sent: the lower goes first.
type Urgency uint8

// The urgencies. What they mean is the family's: votes before blocks, and both before what helps somebody who is behind.
const (
	Urgent Urgency = iota
	Normal
	Bulk
	urgencies // how many there are
)

// Cursor is a place in a source: for each urgency the number from which on facts are still to come. The zero Cursor is before all.
type Cursor [urgencies]uint64

// Protocol is the table.
func Protocol() *table.Protocol {
	start, idle, streaming := []table.StateID{"Start"}, []table.StateID{"Idle"}, []table.StateID{"Streaming"}
	return &table.Protocol{
		Name: "facts", Version: 1, Initial: "Start",
		States: []table.State{
			{Name: "Start", Agency: table.Initiator, BytesMax: 64, Timeout: beginLimit},
			{Name: "Idle", Agency: table.Initiator, BytesMax: filterBytesMax + 16, Timeout: table.Forever},
			{Name: "Streaming", Agency: table.Responder, BytesMax: FactBytesMax + 32, Timeout: table.Forever},
			{Name: "Done"},
		},
		Messages: []table.MessageSpec{
			{Tag: 0, Name: "Begin", From: start, To: "Idle", New: table.New[MsgBegin]},
			{Tag: 1, Name: "Grant", From: idle, To: "Streaming", Pipeline: table.Marks{Low: grantsMax - 1, High: grantsMax}, New: table.New[MsgGrant], Rules: []table.Rule{
				{Op: table.Within, Field: "len(Filter)", Of: func(m table.Message) uint64 { return uint64(len(m.(*MsgGrant).Filter)) }, Max: filterBytesMax},
				{Op: table.Within, Field: "Facts", Of: grantedFacts, Min: 1, Max: FactsMax},
				{Op: table.Within, Field: "Bytes", Of: grantedBytes, Min: 1, Max: BytesMax},
				{Op: table.Within, Field: "Patience", Of: func(m table.Message) uint64 { return uint64(m.(*MsgGrant).Patience) }, Max: uint64(patienceMax / time.Millisecond)},
			}},
			{Tag: 2, Name: "Facts", From: streaming, To: "Streaming", New: table.New[MsgFacts], Rules: []table.Rule{
				{Op: table.Within, Field: "len(Facts)", Of: countOf, Min: 1, Max: messageFacts},
				{Op: table.Within, Field: "Urgency", Of: func(m table.Message) uint64 { return uint64(m.(*MsgFacts).Urgency) }, Max: uint64(urgencies - 1)},
			}},
			{Tag: 3, Name: "Spent", From: streaming, To: "Idle", New: table.New[MsgSpent]},
			{Tag: 4, Name: "Done", From: idle, To: "Done", New: table.New[MsgDone]},
		},
	}
}

func grantedFacts(m table.Message) uint64 { return uint64(m.(*MsgGrant).Facts) }
func grantedBytes(m table.Message) uint64 { return uint64(m.(*MsgGrant).Bytes) }
func countOf(m table.Message) uint64      { return uint64(len(m.(*MsgFacts).Facts)) }

// MsgBegin says where the initiator has been before.
type MsgBegin struct {
	_  struct{} `cbor:",toarray"`
	At Cursor
}

// MsgGrant asks for facts that the filter lets pass, up to a number of them and of their bytes: the urgent ones as soon as they are there, others
// after so many milliseconds at most.
type MsgGrant struct {
	_        struct{} `cbor:",toarray"`
	Filter   []byte
	Facts    uint16
	Bytes    uint32
	Patience uint16
}

// MsgFacts brings facts of one urgency, by ascending numbers, and the number behind the last.
type MsgFacts struct {
	_       struct{} `cbor:",toarray"`
	Facts   [][]byte
	Urgency Urgency
	Next    uint64
}

// MsgSpent says that the next fact does not fit into what is left of the window.
type MsgSpent struct{}

// MsgDone ends the session.
type MsgDone struct{}

// ParseFrom implements table.Message. The number of facts is checked before anything is allocated for them.
func (m *MsgFacts) ParseFrom(b []byte) error {
	if n := table.FirstList(b); n > messageFacts {
		return fmt.Errorf("facts: %d facts in a message, at most %d", n, messageFacts)
	}
	return table.ParseBody(b, m)
}
