package hosted

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// markEvery is the number of blocks after which a leader repeats its marker, for members that have
// started from a snapshot since.
const markEvery = 16

// checkedMarker returns the command by which a leader says that its ledger has accepted each block
// that follows in its term. A log that v0.1.0 has written also holds blocks that every member refuses
// and skips. Leaders must keep sending the marker: without it a member, also one of v0.8.0, skips a
// committed block that its ledger refuses. It has the form of a block that fits no chain.
func checkedMarker() []byte {
	fields := chain.Fields{Slot: 1, BlockNo: 1, Prev: chain.HashOf([]byte("order/raft/checked")), BodyHash: chain.HashOf(nil)}
	return chain.Block{Header: chain.NewHeader(fields, nil), Body: []byte{}}.Bytes()
}

// propose makes blocks while this member leads.
func (m *machine) propose(ctx context.Context) error {
	var marked, last uint64 // of our last marker, and of our last entry that it covers
	var term uint64         // of that marker, which covers no block in a later one
	for {
		since := env.Now(ctx)
		slot, err := stm.Query(ctx, func(tx *stm.Tx) (slot chain.Slot) {
			tx.Check(m.leads(tx))
			if last != 0 && last == m.replica.Log().Applied(tx) && last < marked+markEvery { // otherwise a marker is due
				slot = m.nextSlot(tx, since)
			}
			m.logClock.last.Set(tx, m.clockOffset(tx))
			return slot
		})
		if err != nil {
			return err
		}
		if slot == 0 {
			term = stm.Peek(ctx, func(tx *stm.Tx) uint64 { return m.replica.Status(tx).Round })
			last, err = m.commit(ctx, term, m.marker)
			marked = last
		} else {
			last, err = m.commitBlock(ctx, term, slot)
		}
		switch {
		case errors.Is(err, host.ErrStopped):
			return nil // the replica's own error says why
		case errors.Is(err, replog.ErrDeclined) || errors.Is(err, replog.ErrUncertain): // it leads no more, or not yet
			err = env.Sleep(ctx, max(m.Genesis.SlotLength, m.Timeout/10))
		}
		if err != nil {
			return err
		}
	}
}

// nextSlot waits until a block is due and returns its slot. If a leader with a fast clock has left
// the chain in the future, blocks go on at half the rate until our clock has caught up.
func (m *machine) nextSlot(tx *stm.Tx, since time.Time) chain.Slot {
	tip := m.chain.Tip(tx)
	from := m.Earliest(tip.Point.Slot)
	if tip.BlockNo > 0 && !m.Reached(tx, m.Genesis.SlotStart(tip.Point.Slot)) {
		from = since.Add(m.clockOffset(tx) + 2*m.Interval)
	}
	tx.Check(m.due(tx, from))
	return m.SlotAfter(tx, tip.Point.Slot)
}

// commitBlock is commit for a new block. If our own ledger refuses it, the slot is lost. If those of
// the others do, so is the leadership.
func (m *machine) commitBlock(ctx context.Context, term uint64, slot chain.Slot) (uint64, error) {
	b, err := m.chain.Make(ctx, slot)
	if errors.Is(err, ledger.ErrHalt) {
		return 0, m.stepAside(ctx)
	} else if err != nil {
		return 0, err
	}
	if m.chain.Check(ctx, b) != nil {
		return 0, env.Sleep(ctx, max(m.Genesis.SlotLength, m.Timeout/10))
	}
	if err := m.review.approve(ctx, b, m.leads); errors.Is(err, errNotAccepted) {
		return 0, m.stepAside(ctx)
	} else if err != nil {
		return 0, err
	}
	return m.commit(ctx, term, b.Bytes())
}

// commit replicates a command in a term and returns its index, or 0 if no marker covers it.
func (m *machine) commit(ctx context.Context, term uint64, command []byte) (uint64, error) {
	result, err := m.replica.Log().ProposeInTerm(ctx, term, command)
	at, _ := binary.Uvarint(result)
	return at, err
}

// Apply appends a committed block. Its result is that of commit. A term begins with an empty entry,
// which is not applied, so a marker covers the entries that follow it without a gap.
func (m *machine) Apply(ctx context.Context, at uint64, command []byte) ([]byte, error) {
	if m.unknown > 0 && at == m.unknown+1 {
		m.unknown = at
	} else {
		m.unknown = 0
	}
	switch {
	case bytes.Equal(command, m.marker):
		m.checked = at
		return binary.AppendUvarint(nil, at), m.noteMarker(ctx, at)
	case m.checked > 0 && at == m.checked+1:
		m.checked = at
	default:
		m.checked = 0
	}
	b, err := chain.DecodeBlock(command)
	if err != nil {
		return nil, err
	}
	return binary.AppendUvarint(nil, m.checked), m.appendBlock(ctx, b)
}

func (m *machine) appendBlock(ctx context.Context, b chain.Block) error {
	tip, err := stm.Query(ctx, m.chain.Tip)
	if err == nil && b.Header.BlockNo() > tip.BlockNo+1 { // the leader has appended a block that we skipped
		err = m.gap.Close(ctx, b.Header.BlockNo()-1)
	}
	if err != nil {
		return err
	}
	err = m.gap.Exclusive(ctx, func(ctx context.Context) error { return m.appendNext(ctx, b) })
	if errors.Is(err, chainsel.ErrInvalid) {
		return m.refuse(ctx, b.Header, err)
	}
	return err
}

// appendNext appends a block that leaves no gap. State sync may have taken the chain beyond it.
func (m *machine) appendNext(ctx context.Context, b chain.Block) error {
	tip, err := stm.Query(ctx, m.chain.Tip)
	if err != nil {
		return err
	}
	switch err := m.chain.Append(ctx, b); {
	case err == nil:
		m.review.withdrawReport(ctx)
		return m.logClock.noteBlock(ctx, m.Genesis.SlotStart(b.Header.Slot()))
	case errors.Is(err, node.ErrNotNext) && b.Header.BlockNo() <= tip.BlockNo:
		return nil // its leader did not know of the last block yet; every member skips it
	case errors.Is(err, node.ErrNotNext):
		return fmt.Errorf("%w: %w", node.ErrDiverged, err)
	default:
		return err
	}
}
