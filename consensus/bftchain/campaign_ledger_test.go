package bftchain_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"iter"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm/persist"
)

// ticket is the transaction of the campaign.
type ticket struct {
	id      uint64
	expires chain.Slot // the last slot in which it may run, or 0
}

const ticketBytes = 16

func (t ticket) bytes() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, t.id), uint64(t.expires))
}

func (t ticket) expiredIn(slot chain.Slot) bool { return t.expires != 0 && t.expires < slot }

type ticketState struct {
	slot chain.Slot                     // of the last block
	runs persist.Sorted[uint64, uint64] // how often each ticket has run
}

func (s ticketState) runsOf(id uint64) uint64 {
	runs, _ := s.runs.Get(id)
	return runs
}

// ticketLedger refuses a repeated ticket only in Check. Apply counts it, so a node that includes one twice shows.
type ticketLedger struct {
	checksExpiry bool   // otherwise only Apply refuses an expired ticket
	ballast      []byte // makes a snapshot larger
}

var errTicketExpired = errors.New("the ticket has expired")

func (ticketLedger) Parse(raw []byte) (ticket, error) {
	if len(raw) != ticketBytes {
		return ticket{}, errors.New("not a ticket")
	}
	return ticket{binary.BigEndian.Uint64(raw), chain.Slot(binary.BigEndian.Uint64(raw[8:]))}, nil
}

func (l ticketLedger) Check(s ticketState, t ticket) (ticketState, error) {
	switch {
	case s.runsOf(t.id) > 0:
		return s, errors.New("the ticket is used")
	case l.checksExpiry && t.expiredIn(s.slot+1):
		return s, errTicketExpired
	}
	return ticketState{s.slot, s.runs.Set(t.id, 1)}, nil
}

func (ticketLedger) Body(txs [][]byte) []byte { return bytes.Join(txs, nil) }

func (ticketLedger) Transactions(b chain.Block) ([][]byte, error) {
	return slices.Collect(slices.Chunk(b.Body, ticketBytes)), nil
}

func (l ticketLedger) Apply(s ticketState, b chain.Block) (ticketState, error) {
	s.slot = b.Header.Slot()
	for raw := range slices.Chunk(b.Body, ticketBytes) {
		t, err := l.Parse(raw)
		if err != nil {
			return s, err
		}
		if t.expiredIn(s.slot) {
			return s, errTicketExpired
		}
		s.runs = s.runs.Set(t.id, s.runsOf(t.id)+1)
	}
	return s, nil
}

func (l ticketLedger) Encode(s ticketState) iter.Seq[[]byte] {
	var pairs []byte
	for id, runs := range s.runs.All() {
		pairs = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(pairs, id), runs)
	}
	return slices.Values([][]byte{l.ballast, pairs})
}

func (l ticketLedger) Decode(r io.Reader, after chain.Block) (ticketState, error) {
	const pairBytes = 16
	raw, err := io.ReadAll(r)
	pairs, found := bytes.CutPrefix(raw, l.ballast)
	if err != nil || !found || len(pairs)%pairBytes != 0 {
		return ticketState{}, errors.Join(errors.New("not a state"), err)
	}
	s := ticketState{slot: after.Header.Slot()}
	for pair := range slices.Chunk(pairs, pairBytes) {
		s.runs = s.runs.Set(binary.BigEndian.Uint64(pair), binary.BigEndian.Uint64(pair[8:]))
	}
	return s, nil
}
