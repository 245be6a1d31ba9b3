package mempool

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// These keys lie outside the journal's prefix, because its readers take each key there for an entry.
const (
	progressTipKey     = "mempool-progress/tip"
	progressMarkPrefix = "mempool-progress/ran/"
)

// progress stores how far the pool has compared its journal with the chain: no entry has run in the tip
// or before it, except those that have a mark. So Open need not read those blocks to trust a refusal.
// A pool with an Index asks that instead, and has no progress.
type progress struct {
	tip    *stm.Var[chain.Point] // zero while the marks are incomplete
	stored chain.Point           // the tip in the store; private to Open and then to the journal task
}

// loadProgress returns the stored progress, and the numbers of the journal entries that have a mark.
func loadProgress(s store.Store) (*progress, map[uint64]bool, error) {
	p := &progress{tip: stm.NewVar(chain.Point{}).Label("mempool.journal.tip")}
	value, err := s.Get([]byte(progressTipKey))
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return nil, nil, fmt.Errorf("mempool: reading the journal's tip: %w", err)
	}
	// Without a readable tip the pool only doubts more.
	if len(value) == 8+len(p.stored.Hash) {
		p.stored = chain.Point{Slot: chain.Slot(binary.BigEndian.Uint64(value)), Hash: chain.Hash(value[8:])}
	}
	marked := map[uint64]bool{}
	for e, err := range s.Scan([]byte(progressMarkPrefix), end(progressMarkPrefix)) {
		if err != nil {
			return nil, nil, fmt.Errorf("mempool: reading the journal's marks: %w", err)
		}
		number := strings.TrimPrefix(string(e.Key), progressMarkPrefix)
		if len(number) != 8 {
			return nil, nil, &CorruptError{e.Key, errKey}
		}
		marked[binary.BigEndian.Uint64([]byte(number))] = true
	}
	return p, marked, nil
}

// loadMarks gives the journal its progress, and the loaded entries their marks.
func (j *journal[X]) loadMarks(locals []*local[X], malformed []loaded[X]) error {
	progress, marked, err := loadProgress(j.store)
	if err != nil {
		return err
	}
	j.progress = progress
	for _, l := range locals {
		l.marked = marked[l.number]
	}
	for _, e := range malformed {
		e.local.marked = marked[e.local.number]
	}
	return nil
}

func markKey(number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte(progressMarkPrefix), number)
}

// reach says that the marks are complete up to a tip. The zero Point says that they are not.
func (p *progress) reach(tx *stm.Tx, tip chain.Point) {
	if p != nil {
		p.tip.Set(tx, tip)
	}
}

// store adds a tip to a batch, unless the store has it.
func (p *progress) store(batch *store.Batch, tip chain.Point) {
	switch {
	case p == nil || tip == p.stored:
		return
	case tip == chain.Point{}:
		batch.Delete([]byte(progressTipKey))
	default:
		slot := binary.BigEndian.AppendUint64(nil, uint64(tip.Slot))
		batch.Put([]byte(progressTipKey), append(slot, tip.Hash[:]...))
	}
	p.stored = tip
}

// passedBy reports whether the stored tip is in a fragment, or in the blocks that lead up to it.
func (p *progress) passedBy(f chain.Fragment, before []readBlock) bool {
	if p == nil {
		return false
	}
	_, passed := f.Index(p.stored)
	for _, b := range before {
		passed = passed || b.Header.Prev() == p.stored.Hash
	}
	return passed
}

// reached returns the tip up to which the marks are complete once a move is committed, or the zero Point.
// Until Open has dropped the malformed entries, and the queue is reviewed after missed blocks, some lack theirs.
func (t *syncer[S, X]) reached(tip chain.Tip) chain.Point {
	if !t.opened || t.missed {
		return chain.Point{}
	}
	return tip.Point
}

// saveProgress has the tip stored, if its move has left the marks incomplete.
func (t *syncer[S, X]) saveProgress(ctx context.Context) error {
	if t.p.journal.progress == nil {
		return nil
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		t.p.journal.progress.reach(tx, t.reached(t.known.Tip()))
		return nil
	})
}

// mayHaveRun reports whether the journal entry of a record needs a mark.
func (r *record[X]) mayHaveRun() bool {
	if r.stage == Unknown { // Open has only loaded it
		return r.local.marked
	}
	return r.stage == Included || r.unsure
}
