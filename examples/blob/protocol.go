package blob

import (
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/table"
)

//go:generate go run github.com/synodkit/synod/p2p/protogen

const (
	keysMax      = 256
	blobBytesMax = 4 << 10
)

// Protocol returns the table.
func Protocol() *table.Protocol {
	idle, busy := []table.StateID{"Idle"}, []table.StateID{"Busy"}
	keys := func(m table.Message) uint64 { return uint64(len(m.(*MsgWant).Keys)) }
	return &table.Protocol{
		Name: "blob", Version: 1, Initial: "Idle",
		States: []table.State{
			{Name: "Idle", Agency: table.Initiator, BytesMax: keysMax*34 + 16, Timeout: table.Forever},
			{Name: "Busy", Agency: table.Responder, BytesMax: blobBytesMax + 16, Timeout: 10 * time.Second},
			{Name: "Done"},
		},
		Messages: []table.MessageSpec{
			{Tag: 0, Name: "Want", From: idle, To: "Busy", New: table.New[MsgWant], Pipeline: table.Marks{Low: 8, High: 12},
				Rules: []table.Rule{{Op: table.Within, Field: "len(Keys)", Of: keys, Min: 1, Max: keysMax}}},
			{Tag: 1, Name: "Blob", From: busy, To: "Busy", New: table.New[MsgBlob]},
			{Tag: 2, Name: "End", From: busy, To: "Idle", New: table.New[MsgEnd]},
			{Tag: 3, Name: "Bye", From: idle, To: "Done", New: table.New[MsgBye]},
		},
	}
}

// MsgWant asks for the blobs that have these hashes.
type MsgWant struct {
	_    struct{} `cbor:",toarray"`
	Keys []chain.Hash
}

// MsgBlob has one blob. Blobs come in the order of their keys, and missing ones are left out.
type MsgBlob struct {
	_    struct{} `cbor:",toarray"`
	Data []byte
}

// MsgEnd ends the answer to one MsgWant.
type MsgEnd struct{}

// MsgBye ends the session.
type MsgBye struct{}
