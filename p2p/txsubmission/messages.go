package txsubmission

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/table"
)

// MsgAwaitIDs acknowledges all ids that are outstanding and asks for up to Max (1 to WindowMax) that follow, as soon as there is one.
type MsgAwaitIDs struct {
	_        struct{} `cbor:",toarray"`
	Ack, Max uint16
}

// MsgRequestIDs acknowledges the oldest Ack ids, at least one but not all, and asks for up to Max (1 to WindowMax) that follow, if there are any now.
type MsgRequestIDs struct {
	_        struct{} `cbor:",toarray"`
	Ack, Max uint16
}

// MsgReplyIDs announces transactions, each after those it depends on. Only the answer to RequestIDs may be empty.
type MsgReplyIDs struct {
	_   struct{}    `cbor:",toarray"`
	IDs []Announced // at most WindowMax
}

// Announced is a transaction as it is announced.
type Announced struct {
	_     struct{} `cbor:",toarray"`
	ID    chain.Hash
	Bytes uint32 // 1 to TxBytesMax
}

// MsgRequestTxs asks for announced transactions: outstanding ones, each once, in the order in which they were announced.
type MsgRequestTxs struct {
	_   struct{}     `cbor:",toarray"`
	IDs []chain.Hash // 1 to WindowMax
}

// MsgReplyTxs brings them in the order asked for, without those that are gone.
type MsgReplyTxs struct {
	_   struct{} `cbor:",toarray"`
	Txs [][]byte // each of 1 to TxBytesMax bytes
}

// MsgDone ends the session.
type MsgDone struct{}

// ParseFrom implements table.Message.
func (m *MsgAwaitIDs) ParseFrom(b []byte) error {
	if err := table.ParseBody(b, m); err != nil {
		return err
	}
	return checkWindow(m.Ack, m.Max)
}

// ParseFrom implements table.Message.
func (m *MsgRequestIDs) ParseFrom(b []byte) error {
	if err := table.ParseBody(b, m); err != nil {
		return err
	}
	return checkWindow(m.Ack, m.Max)
}

// ParseFrom implements table.Message.
func (m *MsgReplyIDs) ParseFrom(b []byte) error {
	if err := parseList(b, 0, m); err != nil {
		return err
	}
	for _, a := range m.IDs {
		if a.Bytes == 0 || a.Bytes > TxBytesMax {
			return fmt.Errorf("txsubmission: a transaction of %d bytes, of 1 to %d", a.Bytes, TxBytesMax)
		}
	}
	return nil
}

// ParseFrom implements table.Message.
func (m *MsgRequestTxs) ParseFrom(b []byte) error { return parseList(b, 1, m) }

// ParseFrom implements table.Message.
func (m *MsgReplyTxs) ParseFrom(b []byte) error {
	if err := parseList(b, 0, m); err != nil {
		return err
	}
	for _, tx := range m.Txs {
		if len(tx) == 0 || len(tx) > TxBytesMax {
			return fmt.Errorf("txsubmission: a transaction of %d bytes, of 1 to %d", len(tx), TxBytesMax)
		}
	}
	return nil
}

func checkWindow(ack, most uint16) error {
	if ack > WindowMax || most == 0 || most > WindowMax {
		return fmt.Errorf("txsubmission: %d acknowledged of at most %d, %d asked for of 1 to %d", ack, WindowMax, most, WindowMax)
	}
	return nil
}

// parseList parses a message that is one array. Its length is checked in front, before anything is allocated for it.
func parseList(b []byte, least int, m any) error {
	if n := table.FirstList(b); n < least || n > WindowMax {
		return fmt.Errorf("txsubmission: %d elements, of %d to %d", n, least, WindowMax)
	}
	return table.ParseBody(b, m)
}
