package mempool

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// These keys lie outside the journal's prefix, because its readers take each key there for an entry.
const (
	progressPrefix     = "mempool-progress/"
	progressPointsKey  = "mempool-progress/points"
	progressMarkPrefix = "mempool-progress/ran/"
)

// pointBytes is the size of a stored point: a slot and a hash.
const pointBytes = 8 + len(chain.Hash{})

// progress stores how far the pool has compared its journal with a chain: no entry has run on that
// chain, except those that have a mark. So Open need not read its blocks to trust a refusal.
// A pool with an Index asks that instead, and has no progress.
type progress struct {
	checked *stm.Var[chain.Fragment] // the zero Fragment while the marks are incomplete

	// stored holds the points in the store, newest first. The older ones serve if a crash or a fork removes
	// the tip. It is private to Open, and then to the journal task.
	stored []chain.Point
}

// loadProgress gives the journal its progress and receipts, and the loaded entries their marks.
func (j *journal[X]) loadProgress(locals []*local[X], malformed []loaded[X]) error {
	points, err := loadPoints(j.store)
	if err != nil {
		return err
	}
	marked, err := loadMarks(j.store)
	if err != nil {
		return err
	}
	if j.receipts, err = loadReceipts(j.store); err != nil {
		return err
	}
	j.progress = &progress{stm.NewVar(chain.Fragment{}).Label("mempool.journal.checked"), points}
	for _, l := range locals {
		l.marked = marked[l.number]
	}
	for _, e := range malformed {
		e.local.marked = marked[e.local.number]
	}
	return nil
}

// dropProgress deletes the points of an earlier run, because a pool with an Index does not keep the marks complete.
func (j *journal[X]) dropProgress(ctx context.Context) error {
	points, err := loadPoints(j.store)
	if err != nil || len(points) == 0 {
		return err
	}
	batch := new(store.Batch)
	batch.Delete([]byte(progressPointsKey))
	_, err = j.store.Apply(ctx, batch, store.Queued) // it takes effect before any later entry
	return err
}

func loadPoints(s store.Store) (points []chain.Point, _ error) {
	value, err := s.Get([]byte(progressPointsKey))
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return nil, fmt.Errorf("mempool: reading the journal's progress: %w", err)
	}
	for ; len(value) >= pointBytes; value = value[pointBytes:] {
		slot := chain.Slot(binary.BigEndian.Uint64(value))
		points = append(points, chain.Point{Slot: slot, Hash: chain.Hash(value[8:pointBytes])})
	}
	return points, nil
}

// loadMarks returns the numbers of the journal entries that have a mark.
func loadMarks(s store.Store) (map[uint64]bool, error) {
	marked := map[uint64]bool{}
	for e, err := range s.Scan([]byte(progressMarkPrefix), end(progressMarkPrefix)) {
		if err != nil {
			return nil, fmt.Errorf("mempool: reading the journal's marks: %w", err)
		}
		number := strings.TrimPrefix(string(e.Key), progressMarkPrefix)
		if len(number) != 8 {
			return nil, &CorruptError{e.Key, errKey}
		}
		marked[binary.BigEndian.Uint64([]byte(number))] = true
	}
	return marked, nil
}

func markKey(number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte(progressMarkPrefix), number)
}

// points returns what is to be stored once all marks are, or nil.
func (p *progress) points(tx *stm.Tx) []chain.Point {
	f := p.checked.Get(tx)
	if f.Tip() == (chain.Tip{}) {
		return nil
	}
	return f.Points()
}

// store adds points to a batch unless the store has them, and reports whether it did.
func (p *progress) store(batch *store.Batch, points []chain.Point) bool {
	if p == nil || slices.Equal(points, p.stored) {
		return false
	}
	p.stored = points
	if len(points) == 0 {
		batch.Delete([]byte(progressPointsKey))
		return true
	}
	var value []byte
	for _, point := range points {
		value = binary.BigEndian.AppendUint64(value, uint64(point.Slot))
		value = append(value, point.Hash[:]...)
	}
	batch.Put([]byte(progressPointsKey), value)
	return true
}

// covers reports whether the stored chain holds all blocks that precede a fragment and the blocks read before it.
func (p *progress) covers(f chain.Fragment, before []readBlock) bool {
	return p != nil && slices.ContainsFunc(p.stored, func(point chain.Point) bool {
		_, inFragment := f.Index(point)
		return inFragment || slices.ContainsFunc(before, func(b readBlock) bool { return b.Header.Prev() == point.Hash })
	})
}

// noteProgress says that the pool stands on a chain. After missed blocks, queued entries lack their marks
// until the queue is reviewed, so no chain counts before that.
func (t *syncer[S, X]) noteProgress(tx *stm.Tx, f chain.Fragment) {
	if t.missed {
		f = chain.Fragment{}
	}
	if p := t.p.journal.progress; p != nil {
		p.checked.Set(tx, f)
	}
}

// completeProgress notes the last move's chain again, now that the marks which it lacked are queued.
func (t *syncer[S, X]) completeProgress(ctx context.Context) error {
	if t.p.journal.progress == nil {
		return nil
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		t.noteProgress(tx, t.known)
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
