package mempool

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/gate"
	"github.com/synodkit/synod/sync/pipeline"
)

// local is a transaction of a local client, in the journal or on the way there.
type local[X any] struct {
	item    *item[X]
	number  uint64      // in the journal
	durable *gate.Latch // open once it is
	marked  bool        // Open found a mark for it; see progress

	spare    bool // the journal was full; see journalRoom
	unparsed bool // the ledger no longer parses it, so item has only its ID and bytes
}

// prefix is that of all keys of the journal.
const prefix = "mempool/"

// journal keeps local transactions on disk: below the prefix, a number of eight bytes, big endian, in the order of acceptance, and the
// transaction's bytes. One task writes it, in the order of the queue and as much at a time as has come.
type journal[X any] struct {
	store  store.Store
	limits Limits
	queue  *pipeline.Batcher[change[X]] // usage bounds its entries, and an entry gains a mark or loses it at most once per move
	usage  *stm.Var[usage]              // no semaphore: nobody waits for it, and Stats shows it

	last     *stm.Var[lastEntry[X]]
	unparsed *stm.Var[int] // stored entries that the ledger no longer parses, which usage leaves out

	progress *progress // nil with an Index
	receipts *receipts // nil with an Index

	// accepted says when a transaction counts as accepted. A field, so that tests can plant the answer that would be wrong.
	accepted func(tx *stm.Tx, l *local[X]) bool
}

// change is one to an entry of the journal.
type change[X any] struct {
	local *local[X]
	kind  changeKind
}

type changeKind uint8

const (
	addEntry changeKind = iota
	endEntry
	setMark
	clearMark
	putReceipt
)

// usage is what the journal holds, ends not yet written included.
type usage struct {
	count, bytes int
	next         uint64 // number
}

// leavesUnmarked reports whether the change leaves an entry without a mark, which the stored points may not justify.
func (c change[X]) leavesUnmarked() bool { return c.kind == addEntry || c.kind == clearMark }

// valueBytes is what the change writes besides its keys.
func (c change[X]) valueBytes() int {
	if c.kind != addEntry {
		return 0
	}
	return len(c.local.item.raw)
}

func newJournal[X any](s store.Store, l Limits) *journal[X] {
	j := &journal[X]{
		store: s, limits: l,
		usage:    stm.NewVar(usage{}).Label("mempool.journal.usage"),
		last:     stm.NewVar(lastEntry[X]{}).Label("mempool.journal.last"),
		unparsed: stm.NewVar(0).Label("mempool.journal.unparsed"),
		accepted: func(tx *stm.Tx, l *local[X]) bool { return l.durable.Left(tx) == 0 },
	}
	j.queue = pipeline.NewBatcher(pipeline.BatchConfig[change[X]]{
		Size: batchOpsMax, WeightMax: batchBytesMax, Capacity: math.MaxInt,
		Weigh: change[X].valueBytes,
	}).Label("mempool.journal.queue")
	return j
}

func (j *journal[X]) key(number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte(prefix), number)
}

// room is ErrFull, or nil if the journal would take that many bytes.
func (j *journal[X]) room(tx *stm.Tx, bytes int) error {
	if u := j.usage.Get(tx); u.count >= j.limits.LocalMax || bytes > j.limits.BytesMax-u.bytes {
		return fmt.Errorf("%w: journal: %d local transactions, %d bytes; Limits.LocalMax is %d and Limits.BytesMax is %d. "+
			"An entry stays until its block is final, so higher limits allow more for each block",
			ErrFull, u.count, u.bytes, j.limits.LocalMax, j.limits.BytesMax)
	}
	return nil
}

// isEmpty reports whether the store holds no entry, and none is on its way there.
func (j *journal[X]) isEmpty(tx *stm.Tx) bool {
	return j.usage.Get(tx).count == 0 && j.unparsed.Get(tx) == 0
}

// enter gives a transaction its place in the journal, or ErrFull.
func (j *journal[X]) enter(tx *stm.Tx, it *item[X]) (*local[X], error) {
	if err := j.reserve(tx, len(it.raw)); err != nil {
		return nil, err
	}
	return j.write(tx, it), nil
}

// reserve takes the room of a transaction that may come, or gives ErrFull; release gives it back.
func (j *journal[X]) reserve(tx *stm.Tx, bytes int) error {
	if err := j.room(tx, bytes); err != nil {
		return err
	}
	j.occupy(tx, bytes)
	return nil
}

// occupy is reserve without regard to the limits.
func (j *journal[X]) occupy(tx *stm.Tx, bytes int) {
	u := j.usage.Get(tx)
	j.usage.Set(tx, usage{u.count + 1, u.bytes + bytes, u.next})
}

func (j *journal[X]) release(tx *stm.Tx, bytes int) {
	u := j.usage.Get(tx)
	j.usage.Set(tx, usage{u.count - 1, u.bytes - bytes, u.next})
}

// write puts a transaction where room is reserved for it.
func (j *journal[X]) write(tx *stm.Tx, it *item[X]) *local[X] {
	u := j.usage.Get(tx)
	l := &local[X]{item: it, number: u.next, durable: gate.NewLatch(1)}
	j.usage.Set(tx, usage{u.count, u.bytes, u.next + 1})
	_, _ = j.queue.Put(tx, change[X]{local: l}) // never full, never closed
	return l
}

// leave ends an entry.
func (j *journal[X]) leave(tx *stm.Tx, l *local[X]) {
	j.freeSpare(tx, l)
	_, _ = j.queue.Put(tx, change[X]{l, endEntry}) // never full, never closed
}

// mark records whether an entry may have run.
func (j *journal[X]) mark(tx *stm.Tx, l *local[X], mayHaveRun bool) {
	if j.progress == nil {
		return
	}
	kind := clearMark
	if mayHaveRun {
		kind = setMark
	}
	_, _ = j.queue.Put(tx, change[X]{l, kind}) // never full, never closed
}

// portionToWrite is the content of one batch.
type portionToWrite[X any] struct {
	changes []change[X]
	points  []chain.Point // of the progress that holds after these changes, if any does
}

// take waits for changes, or for progress that the store lacks.
func (j *journal[X]) take(tx *stm.Tx) (next portionToWrite[X], err error) {
	if j.progress == nil || j.queue.Len(tx) > 0 {
		if next.changes, err = j.queue.Take(tx); err != nil || j.progress == nil {
			return next, err
		}
	}
	switch {
	case j.isEmpty(tx): // an empty journal needs no points
	case j.queue.Len(tx) == 0: // new points rely on all marks
		next.points = j.progress.points(tx)
	case !slices.ContainsFunc(next.changes, change[X].leavesUnmarked):
		next.points = j.progress.stored
	}
	tx.Check(len(next.changes) > 0 || !slices.Equal(next.points, j.progress.stored))
	return next, nil
}

// run is the journal task. It ends with ctx, or with the first failure of the store.
func (j *journal[X]) run(ctx context.Context) error {
	for {
		next, err := stm.Atomically(ctx, j.take)
		if err == nil {
			err = j.commit(ctx, next.changes, next.points)
		}
		if err != nil {
			return err
		}
	}
}

// Limits of a batch.
const (
	batchOpsMax   = 1024
	batchBytesMax = 1 << 20
)

// commit makes changes durable, and then known. Ends need not be durable: at worst an entry is found again, and is old.
func (j *journal[X]) commit(ctx context.Context, changes []change[X], points []chain.Point) error {
	batch, level := new(store.Batch), store.Queued
	var ran []chain.Hash
	for _, c := range changes {
		switch c.kind {
		case addEntry:
			batch.Put(j.key(c.local.number), c.local.item.raw)
			level = store.Durable
			if j.progress != nil { // a pool with an Index may have left the mark of an earlier entry with this number
				batch.Delete(markKey(c.local.number))
			}
		case endEntry:
			batch.Delete(j.key(c.local.number))
			if j.progress != nil {
				batch.Delete(markKey(c.local.number))
			}
		case setMark:
			batch.Put(markKey(c.local.number), nil)
		case clearMark:
			batch.Delete(markKey(c.local.number))
		case putReceipt:
			ran = append(ran, c.local.item.id)
		}
	}
	if len(ran) > 0 {
		level = max(level, store.Visible) // they leave the memory below
		if err := j.receipts.add(batch, ran); err != nil {
			return err
		}
	}
	// A store may buffer queued batches for hundreds of blocks, and a crash would then put all refusals in doubt.
	if j.progress.store(batch, points) {
		level = max(level, store.Written)
	}
	ticket, err := j.store.Apply(ctx, batch, level)
	if err == nil {
		err = ticket.Wait(ctx)
	}
	if err != nil {
		return fmt.Errorf("mempool: journal: %w", err)
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		j.publish(tx, changes)
		return nil
	})
}

// publish makes known that changes are in the store.
func (j *journal[X]) publish(tx *stm.Tx, changes []change[X]) {
	u := j.usage.Get(tx)
	for _, c := range changes {
		switch {
		case c.kind == endEntry && c.local.unparsed:
			j.unparsed.Set(tx, j.unparsed.Get(tx)-1)
		case c.kind == endEntry:
			u.count, u.bytes = u.count-1, u.bytes-len(c.local.item.raw)
		case c.kind == addEntry:
			c.local.durable.CountDown(tx)
		case c.kind == putReceipt:
			j.receipts.unwritten.Set(tx, j.receipts.unwritten.Get(tx).Delete(c.local.item.id))
		}
	}
	j.usage.Set(tx, u)
}

var errKey = errors.New("not a number of eight bytes")

// load reads the journal, in order. Nothing else uses it meanwhile. It returns the entries that do
// not parse separately.
func (j *journal[X]) load(ctx context.Context, parse func([]byte) (X, error)) (out []*local[X], malformed []loaded[X], _ error) {
	var twice []*local[X]
	var u usage
	seen := map[chain.Hash]bool{}
	decoded := pipeline.Map(j.entries, pipeline.PoolConfig{}, func(_ context.Context, e store.Entry) (loaded[X], error) {
		l, err := j.decode(e, parse) // checks a signature, so on all cores
		if err != nil && (l == nil || isLocal(err)) {
			return loaded[X]{}, &CorruptError{e.Key, err}
		}
		return loaded[X]{l, err}, nil
	})
	err := decoded(ctx, func(e loaded[X]) error {
		l := e.local
		u.next = l.number + 1
		if e.err != nil {
			l.unparsed, malformed = true, append(malformed, e)
			return nil
		}
		u.count, u.bytes = u.count+1, u.bytes+len(l.item.raw)
		if seen[l.item.id] {
			twice = append(twice, l)
		} else {
			seen[l.item.id], out = true, append(out, l)
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	return out, malformed, stm.Do(ctx, func(tx *stm.Tx) error {
		j.usage.Set(tx, u)
		j.unparsed.Set(tx, len(malformed))
		for _, l := range twice {
			j.leave(tx, l)
		}
		return nil
	})
}

// entries streams what the journal holds, in order.
func (j *journal[X]) entries(_ context.Context, emit func(store.Entry) error) error {
	for e, err := range j.store.Scan([]byte(prefix), end(prefix)) {
		if err == nil {
			err = emit(e)
		}
		if err != nil {
			return fmt.Errorf("mempool: reading the journal: %w", err)
		}
	}
	return nil
}

// decode is one entry, also with an error of parse.
func (j *journal[X]) decode(e store.Entry, parse func([]byte) (X, error)) (*local[X], error) {
	number := e.Key[len(prefix):]
	if len(number) != 8 {
		return nil, errKey
	}
	x, err := parse(e.Value)
	it := &item[X]{id: chain.HashOf(e.Value), raw: e.Value, x: x}
	return &local[X]{item: it, number: binary.BigEndian.Uint64(number), durable: gate.NewLatch(0)}, err
}

// end is the first key after all with a prefix; nil if there is none.
func end(prefix string) []byte {
	b := []byte(prefix)
	for i := len(b) - 1; i >= 0; i-- {
		if b[i]++; b[i] != 0 {
			return b[:i+1]
		}
	}
	return nil
}
