package transport

import (
	"bytes"
	"math"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/p2p/table"
)

const (
	chunkBytes      = 64 << 10 // a longer record is split
	helloBytesMax   = 16 << 10
	requestBytesMax = 1 << 10
	idBytesMax      = 256
	proofBytesMax   = 8 << 10

	helloLimit  = 30 * time.Second
	answerLimit = 30 * time.Second // for each chunk
)

// kind identifies one of the session protocols.
type kind int

const (
	votesKind kind = iota
	subscribeKind
	fetchKind
	directKind
	snapshotKind
	versionsKind
	kinds
)

// protocol returns the table, which is the same for all groups.
func (k kind) protocol() *table.Protocol {
	switch k {
	case votesKind:
		return streamProtocol("consensus-votes", table.Responder)
	case subscribeKind:
		return streamProtocol("consensus-subscribe", table.Initiator)
	case fetchKind:
		return requestProtocol("consensus-fetch")
	case versionsKind:
		return streamProtocol("consensus-versions", table.Responder)
	case directKind:
		return streamProtocol("consensus-direct", table.Responder)
	}
	return requestProtocol("consensus-snapshot")
}

// ProtocolIDs returns the identifiers of all session protocols.
func ProtocolIDs() []string {
	var ids []string
	for k := range kinds {
		ids = append(ids, k.protocol().ID())
	}
	return ids
}

// greetedProtocol is what all tables share: an exchange of hellos that leads to the state Open, and
// records in the given state.
func greetedProtocol(name string, records table.StateID) *table.Protocol {
	return &table.Protocol{
		Name: name, Version: 1, Initial: "Start",
		States: []table.State{
			{Name: "Start", Agency: table.Initiator, BytesMax: helloBytesMax, Timeout: helloLimit},
			{Name: "Greeted", Agency: table.Responder, BytesMax: helloBytesMax, Timeout: helloLimit},
			{Name: "Done"},
		},
		Messages: []table.MessageSpec{
			{Tag: 0, Name: "Hello", From: []table.StateID{"Start"}, To: "Greeted", New: table.New[hello]},
			{Tag: 0, Name: "Hello", From: []table.StateID{"Greeted"}, To: "Open", New: table.New[hello]},
			{Tag: 1, Name: "Chunk", From: []table.StateID{records}, To: records, New: table.New[msgChunk]},
			{Tag: 2, Name: "Record", From: []table.StateID{records}, To: records, New: table.New[msgRecord]},
			{Tag: 3, Name: "Done", From: []table.StateID{"Open"}, To: "Done", New: table.New[msgDone]},
		},
	}
}

// streamProtocol lets one side send records for as long as the other reads them.
func streamProtocol(name string, sender table.Agency) *table.Protocol {
	p := greetedProtocol(name, "Open")
	p.States = append(p.States, table.State{Name: "Open", Agency: sender, BytesMax: chunkBytes + 1, Timeout: table.Forever})
	return p
}

// requestProtocol answers each request with a series of records.
func requestProtocol(name string) *table.Protocol {
	p := greetedProtocol(name, "Answering")
	p.States = append(p.States,
		table.State{Name: "Open", Agency: table.Initiator, BytesMax: requestBytesMax, Timeout: table.Forever},
		table.State{Name: "Answering", Agency: table.Responder, BytesMax: chunkBytes + 1, Timeout: answerLimit})
	p.Messages = append(p.Messages,
		table.MessageSpec{Tag: 4, Name: "Request", From: []table.StateID{"Open"}, To: "Answering", New: table.New[msgRequest]},
		table.MessageSpec{Tag: 5, Name: "End", From: []table.StateID{"Answering"}, To: "Open", New: table.New[msgEnd]})
	return p
}

type (
	// hello names the sender's group and ID. The proof is a signature over its peer ID.
	hello struct {
		group chain.Hash
		id    consensus.ID
		proof []byte
	}
	opaque     struct{ data []byte }
	msgChunk   struct{ opaque } // exactly chunkBytes of a record that goes on
	msgRecord  struct{ opaque } // the rest of a record
	msgDone    struct{ table.Empty }
	msgRequest struct{ opaque }
	msgEnd     struct{ table.Empty }
)

func (*hello) Tag() byte      { return 0 }
func (*msgChunk) Tag() byte   { return 1 }
func (*msgRecord) Tag() byte  { return 2 }
func (*msgDone) Tag() byte    { return 3 }
func (*msgRequest) Tag() byte { return 4 }
func (*msgEnd) Tag() byte     { return 5 }

func (m *opaque) AppendTo(b []byte) ([]byte, error) { return append(b, m.data...), nil }

func (m *opaque) ParseFrom(b []byte) error {
	m.data = append([]byte{}, b...)
	return nil
}

func (h *hello) AppendTo(b []byte) ([]byte, error) {
	return cbor.AppendBytes(appendID(appendHash(b, h.group), h.id), h.proof), nil
}

func (h *hello) ParseFrom(b []byte) error {
	r := cbor.NewReader("hello", b)
	*h = hello{readHash(&r), readID(&r), bytes.Clone(r.Bytes(proofBytesMax))}
	return r.End()
}

func appendID(b []byte, id consensus.ID) []byte { return cbor.AppendBytes(b, []byte(id)) }
func appendHash(b []byte, h chain.Hash) []byte  { return cbor.AppendBytes(b, h[:]) }
func readID(r *cbor.Reader) consensus.ID        { return consensus.ID(r.Bytes(idBytesMax)) }
func readUint(r *cbor.Reader) uint64            { return r.Uint(math.MaxUint64) }

func readHash(r *cbor.Reader) (h chain.Hash) {
	r.Fixed(h[:])
	return h
}
