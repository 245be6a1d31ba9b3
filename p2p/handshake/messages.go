package handshake

import (
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/table"
)

//go:generate go run github.com/synodkit/synod/p2p/protogen -unexported

const (
	networkBytesMax = 64
	versionsMax     = 32
	valueBytesMax   = 256
	limit           = 10 * time.Second
)

// The states.
const (
	statePropose table.StateID = "Propose"
	stateConfirm table.StateID = "Confirm"
	stateDeclare table.StateID = "Declare"
	stateDecide  table.StateID = "Decide"
	stateDone    table.StateID = "Done"
)

// Protocol is the table.
func Protocol() *table.Protocol {
	return &table.Protocol{
		Name: "handshake", Version: 1, Initial: statePropose,
		States: []table.State{
			{Name: statePropose, Agency: table.Initiator, BytesMax: 256, Timeout: limit},
			{Name: stateConfirm, Agency: table.Responder, BytesMax: 512, Timeout: limit},
			{Name: stateDeclare, Agency: table.Initiator, BytesMax: 512, Timeout: limit},
			{Name: stateDecide, Agency: table.Responder, BytesMax: 512, Timeout: limit},
			{Name: stateDone},
		},
		Messages: []table.MessageSpec{
			{Tag: 0, Name: "Propose", From: []table.StateID{statePropose}, To: stateConfirm, New: table.New[MsgPropose]},
			{Tag: 1, Name: "Accept", From: []table.StateID{stateConfirm, stateDecide}, To: stateDone, New: table.New[MsgAccept]},
			{Tag: 2, Name: "Refuse", From: []table.StateID{stateConfirm, stateDecide}, To: stateDone, New: table.New[MsgRefuse]},
			{Tag: 3, Name: "AskConsensus", From: []table.StateID{stateConfirm}, To: stateDeclare, New: table.New[MsgAskConsensus]},
			{Tag: 4, Name: "Consensus", From: []table.StateID{stateDeclare}, To: stateDecide, New: table.New[MsgConsensus]},
		},
	}
}

// MsgPropose says what the initiator speaks.
type MsgPropose struct {
	_        struct{} `cbor:",toarray"`
	Network  string
	Genesis  chain.Hash
	Versions []uint16 // strictly ascending
}

// MsgAccept says which version both will speak.
type MsgAccept struct {
	_       struct{} `cbor:",toarray"`
	Version uint16
}

// MsgRefuse says which field the responder has otherwise, and what it has.
type MsgRefuse struct {
	_     struct{} `cbor:",toarray"`
	Field Field
	Value string
}

// MsgAskConsensus asks for the initiator's consensus protocol.
type MsgAskConsensus struct{ table.Empty }

// MsgConsensus names the initiator's consensus protocol. An empty name matches any.
type MsgConsensus struct {
	_    struct{} `cbor:",toarray"`
	Name string
}

// Field is what a refusal is about.
type Field uint8

// The fields, in the order in which they are compared.
const (
	FieldNetwork Field = iota + 1
	FieldGenesis
	FieldVersion
	FieldConsensus
)

// String is the field's name.
func (f Field) String() string {
	switch f {
	case FieldNetwork:
		return "network"
	case FieldGenesis:
		return "genesis"
	case FieldVersion:
		return "versions"
	case FieldConsensus:
		return "consensus"
	}
	return fmt.Sprintf("field %d", uint8(f))
}

// ParseFrom implements table.Message.
func (m *MsgPropose) ParseFrom(b []byte) error {
	if err := table.ParseBody(b, m); err != nil {
		return err
	}
	return checkProposal(m.Network, m.Versions)
}

// ParseFrom implements table.Message.
func (m *MsgRefuse) ParseFrom(b []byte) error {
	if err := table.ParseBody(b, m); err != nil {
		return err
	}
	if m.Field < FieldNetwork || m.Field > FieldConsensus {
		return fmt.Errorf("handshake: refusal of field %d", m.Field)
	}
	if len(m.Value) > valueBytesMax {
		return fmt.Errorf("handshake: a value of %d bytes, at most %d", len(m.Value), valueBytesMax)
	}
	return nil
}

// ParseFrom implements table.Message.
func (m *MsgConsensus) ParseFrom(b []byte) error {
	if err := table.ParseBody(b, m); err != nil {
		return err
	}
	if len(m.Name) > valueBytesMax {
		return fmt.Errorf("handshake: consensus name is %d bytes, limit is %d", len(m.Name), valueBytesMax)
	}
	return nil
}

func checkProposal(network string, versions []uint16) error {
	switch {
	case network == "" || len(network) > networkBytesMax:
		return fmt.Errorf("handshake: network name of %d bytes, of 1 to %d", len(network), networkBytesMax)
	case len(versions) == 0 || len(versions) > versionsMax:
		return fmt.Errorf("handshake: %d versions, of 1 to %d", len(versions), versionsMax)
	case !slices.IsSorted(versions) || len(slices.Compact(slices.Clone(versions))) != len(versions):
		return fmt.Errorf("handshake: versions %v are not strictly ascending", versions)
	}
	return nil
}
