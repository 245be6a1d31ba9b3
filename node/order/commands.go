package order

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// ErrDiverged ends a Raft member that cannot append a block that other members have appended. If it
// went on, it could decide another block in that place.
var ErrDiverged = errors.New("order: this node has diverged from the other members")

const (
	// markEvery is the number of blocks after which a leader repeats its marker, for members that
	// have started from a snapshot since.
	markEvery = 16
	// refusedKey holds the hash of the checked block at which this member last stopped.
	refusedKey = "order/raft/refused"
)

// checkedMarker returns the command by which a leader says that its ledger has accepted each block
// that follows in its term. Older leaders also commit blocks that every member refuses and skips. To
// older members the marker is a block that does not fit the chain, which they skip too.
func checkedMarker() []byte {
	fields := chain.Fields{Slot: 1, BlockNo: 1, Prev: chain.HashOf([]byte("order/raft/checked")), BodyHash: chain.HashOf(nil)}
	return chain.Block{Header: chain.NewHeader(fields, nil), Body: []byte{}}.Bytes()
}

// propose makes one block per slot while this member leads.
func (l *log) propose(ctx context.Context) error {
	var marked, last raft.Index // of our last marker, and of our last entry that it covers
	for {
		since := env.Now(ctx)
		slot, err := stm.Query(ctx, func(tx *stm.Tx) chain.Slot {
			leader, known := l.replica.Leader(tx)
			tx.Check(known && leader == l.self)
			if last == 0 || last != l.replica.Applied(tx) || last >= marked+markEvery {
				return 0 // a marker is due
			}
			return l.nextSlot(tx, since)
		})
		if err != nil {
			return err
		}
		if slot == 0 {
			last, err = l.commit(ctx, l.marker)
			marked = last
		} else {
			last, err = l.commitBlock(ctx, slot)
		}
		switch {
		case errors.Is(err, raft.ErrStopped):
			return nil // the replica's own error says why
		case errors.Is(err, raft.ErrDeclined) || errors.Is(err, raft.ErrUncertain): // it leads no more, or not yet
			err = env.Sleep(ctx, l.Genesis.SlotLength)
		}
		if err != nil {
			return err
		}
	}
}

// nextSlot waits until a block is due and returns its slot. If a leader with a fast clock has left
// the chain in the future, blocks go on at half the rate until our clock has caught up.
func (l *log) nextSlot(tx *stm.Tx, since time.Time) chain.Slot {
	tip := l.chain.Tip(tx)
	if tip.BlockNo > 0 && !env.Reached(tx, l.Genesis.SlotStart(tip.Point.Slot)) {
		from := since.Add(2 * l.Genesis.SlotLength)
		tx.Check(env.Reached(tx, from) && (l.Idle <= 0 || l.chain.Waiting(tx) || env.Reached(tx, from.Add(l.Idle))))
		return tip.Point.Slot + 1
	}
	tx.Check(l.worth(tx, l.chain))
	return l.due(tx, l.chain)
}

// commitBlock is commit for a new block. If our own ledger refuses it, the slot is lost.
func (l *log) commitBlock(ctx context.Context, slot chain.Slot) (raft.Index, error) {
	b, err := l.chain.Make(ctx, slot)
	if err != nil {
		return 0, err
	}
	if l.chain.Check(ctx, b) != nil {
		return 0, env.Sleep(ctx, l.Genesis.SlotLength)
	}
	return l.commit(ctx, b.Bytes())
}

// commit replicates a command and returns its index, or 0 if no marker covers it.
func (l *log) commit(ctx context.Context, command []byte) (raft.Index, error) {
	result, err := l.replica.Propose(ctx, command)
	at, _ := result.(raft.Index)
	return at, err
}

// Apply appends a committed block. Its result is that of commit. A term begins with an empty entry,
// which is not applied, so a marker covers the entries that follow it without a gap.
func (l *log) Apply(ctx context.Context, at raft.Index, command []byte) (any, error) {
	switch {
	case bytes.Equal(command, l.marker):
		l.checked = at
		return at, nil
	case l.checked > 0 && at == l.checked+1:
		l.checked = at
	default:
		l.checked = 0
	}
	b, err := chain.DecodeBlock(command)
	if err != nil {
		return nil, err
	}
	return l.checked, l.appendBlock(ctx, b)
}

func (l *log) appendBlock(ctx context.Context, b chain.Block) error {
	tip, err := stm.Query(ctx, l.chain.Tip)
	if err == nil && b.Header.BlockNo() > tip.BlockNo+1 { // the leader has appended a block that we skipped
		err = l.gap.close(ctx, b.Header.BlockNo()-1)
	}
	if err != nil {
		return err
	}
	switch err := l.chain.Append(ctx, b); {
	case errors.Is(err, node.ErrNotNext) && b.Header.BlockNo() <= tip.BlockNo:
		return nil // its leader did not know of the last block yet; every member skips it
	case errors.Is(err, node.ErrNotNext):
		return fmt.Errorf("%w: %w", ErrDiverged, err)
	case errors.Is(err, chainsel.ErrInvalid):
		return l.refuse(ctx, b.Header.Hash(), err)
	default:
		return err
	}
}

// refuse returns ErrDiverged if the leader has checked a block that our ledger refuses, and nil if
// the block is to be skipped. The verdict is stored, since a restart may not replay the marker.
func (l *log) refuse(ctx context.Context, block chain.Hash, cause error) error {
	if l.checked > 0 {
		return errors.Join(ledgerDiffers(cause), l.storeRefusal(ctx, block))
	}
	if l.Store == nil {
		return nil
	}
	switch stored, err := l.Store.Get([]byte(refusedKey)); {
	case bytes.Equal(stored, block[:]):
		return ledgerDiffers(cause)
	case errors.Is(err, store.ErrNotFound):
		return nil
	default:
		return err
	}
}

func (l *log) storeRefusal(ctx context.Context, block chain.Hash) error {
	if l.Store == nil {
		return nil
	}
	var b store.Batch
	b.Put([]byte(refusedKey), block[:])
	ticket, err := l.Store.Apply(ctx, &b, store.Durable)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

func ledgerDiffers(cause error) error {
	return fmt.Errorf("%w: its ledger refuses a decided block; restart it with the leader's version of the ledger: %w", ErrDiverged, cause)
}
