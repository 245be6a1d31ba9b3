package txsubmission

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/table"
)

// In a session of version 2, WindowMaxV2 replaces WindowMax in all of these messages.

// MsgAwaitIDs acknowledges all ids that are outstanding and asks for up to Max (1 to WindowMax) that follow, as soon as there is one.
type MsgAwaitIDs struct {
	_        struct{} `cbor:",toarray"`
	Ack, Max uint16

	version version `cbor:"-"`
}

// MsgRequestIDs acknowledges the oldest Ack ids, at least one but not all, and asks for up to Max (1 to WindowMax) that follow, if there are any now.
type MsgRequestIDs struct {
	_        struct{} `cbor:",toarray"`
	Ack, Max uint16

	version version `cbor:"-"`
}

// MsgReplyIDs announces transactions, each after those it depends on. Only the answer to RequestIDs may be empty.
type MsgReplyIDs struct {
	_   struct{}    `cbor:",toarray"`
	IDs []Announced // at most WindowMax

	version version `cbor:"-"`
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

	version version `cbor:"-"`
}

// MsgReplyTxs brings them in the order asked for, without those that are gone.
type MsgReplyTxs struct {
	_   struct{} `cbor:",toarray"`
	Txs [][]byte // each of 1 to TxBytesMax bytes

	version version `cbor:"-"`
}

// MsgDone ends the session.
type MsgDone struct{}

// ParseFrom implements table.Message.
func (m *MsgAwaitIDs) ParseFrom(b []byte) error {
	if err := parseBody(b, m, &m.version); err != nil {
		return err
	}
	return checkWindow(m.Ack, m.Max, m.version)
}

// ParseFrom implements table.Message.
func (m *MsgRequestIDs) ParseFrom(b []byte) error {
	if err := parseBody(b, m, &m.version); err != nil {
		return err
	}
	return checkWindow(m.Ack, m.Max, m.version)
}

// ParseFrom implements table.Message.
func (m *MsgReplyIDs) ParseFrom(b []byte) error {
	if err := parseList(b, 0, m, &m.version); err != nil {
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
func (m *MsgRequestTxs) ParseFrom(b []byte) error { return parseList(b, 1, m, &m.version) }

// ParseFrom implements table.Message.
func (m *MsgReplyTxs) ParseFrom(b []byte) error {
	if err := parseList(b, 0, m, &m.version); err != nil {
		return err
	}
	for _, tx := range m.Txs {
		if len(tx) == 0 || len(tx) > TxBytesMax {
			return fmt.Errorf("txsubmission: a transaction of %d bytes, of 1 to %d", len(tx), TxBytesMax)
		}
	}
	return nil
}

func checkWindow(ack, most uint16, v version) error {
	if size := uint16(v.windowMax()); ack > size || most == 0 || most > size {
		return fmt.Errorf("txsubmission: %d acknowledged of at most %d, %d asked for of 1 to %d", ack, size, most, size)
	}
	return nil
}

// parseList parses a message that is one array. Its length is checked in front, before anything is allocated for it.
func parseList(b []byte, least int, m any, v *version) error {
	if n := table.FirstList(b); n < least || n > v.windowMax() {
		return fmt.Errorf("txsubmission: %d elements, of %d to %d", n, least, v.windowMax())
	}
	return parseBody(b, m, v)
}

// parseBody keeps the message's version, which parsing resets: a session reuses its messages.
func parseBody(b []byte, m any, v *version) error {
	kept := *v
	err := table.ParseBody(b, m)
	*v = kept
	return err
}
