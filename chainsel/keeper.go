package chainsel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/cell"
	"github.com/synodkit/synod/sync/gate"
)

const (
	snapshotsKept   = 2
	snapshotDefault = 1000
	saveDefault     = 16 // unsaved changes stay in memory
)

// snapshot is a state to be written: that after the anchor, which no rollback passes, or at the end of a life that after the tip.
type snapshot[S any] struct {
	at     chain.Tip
	state  S
	anchor chain.BlockNo
}

// keeper writes snapshots, in a task beside the selection task, which never waits for it: if it falls behind, it goes on with the newest state.
type keeper[S any] struct {
	cfg    *Config[S]
	disk   disk.Chain
	encode func(S) iter.Seq[[]byte]
	states ledger.States[S] // without it and encode there are no snapshots
	every  chain.BlockNo
	atTip  bool
	retain chain.BlockNo           // see Config.RetainStates
	now    func(chain.Tip, S) bool // Config.SaveNow
	emit   func(ctx context.Context, e Event)

	next    *cell.Mailbox[struct{}, *snapshot[S]] // to be written: put by the selection task, the newest in the place of one that waits
	kept    *stm.Var[chain.Tip]                   // of the newest snapshot; set by the task that writes them
	last    chain.BlockNo                         // of the newest that was due; belongs to the selection task
	useless []chain.BlockNo                       // what Open could not use, until the next snapshot or jump; under writing
	skipped []chain.BlockNo                       // what Open could not read; likewise

	writing  *gate.Semaphore           // held while a snapshot is written, here or by a jump
	floor    *stm.Var[chain.BlockNo]   // no snapshot needs a block or a state below it
	exports  *stm.Var[[]chain.BlockNo] // saved states that are being served
	measurer measurer
}

// newKeeper goes on from what Open used.
func newKeeper[S any](cfg *Config[S], r *resumption[S]) *keeper[S] {
	newest := func(_, newer *snapshot[S]) *snapshot[S] { return newer }
	last := min(r.used.BlockNo, r.ends.Anchor)
	if cfg.SaveTip {
		last = r.used.BlockNo
	}
	return &keeper[S]{
		cfg: cfg, disk: r.disk, encode: cfg.Encode, every: chain.BlockNo(cfg.SnapshotEvery), emit: cfg.Tracer.Emit,
		next: cell.NewMailbox(1, func(*snapshot[S]) struct{} { return struct{}{} }, newest).Label("chainsel.next"),
		kept: stm.NewVar(r.used).Label("chainsel.kept"),
		last: last, useless: r.useless, skipped: r.skipped, states: cfg.States, atTip: cfg.SaveTip,
		writing: gate.NewSemaphore(1).Label("chainsel.writing"),
		now:     cfg.SaveNow, retain: chain.BlockNo(min(cfg.RetainStates, cmp.Or(cfg.Retain, cfg.RetainStates))),
		floor:   stm.NewVar(chain.BlockNo(0)).Label("chainsel.floor"),
		exports: stm.NewVar[[]chain.BlockNo](nil).Label("chainsel.exports"),
	}
}

// due is the snapshot to be written now; nil if none is.
func (k *keeper[S]) due(sel *selection[S]) *snapshot[S] {
	anchor := sel.Fragment.Anchor()
	at, state, known := anchor, sel.states[0], sel.unknown == 0
	urgent := k.now != nil && sel.Tip().BlockNo > k.last && k.now(sel.Tip(), sel.State)
	if k.atTip || urgent {
		at, state, known = sel.Tip(), sel.State, true
	}
	if k.encode == nil && k.states == nil || !known || at.BlockNo < k.last+k.every && !urgent {
		return nil
	}
	k.last = at.BlockNo
	return &snapshot[S]{at, state, anchor.BlockNo}
}

// put hands a snapshot to the task; nil is none.
func (k *keeper[S]) put(tx *stm.Tx, s *snapshot[S]) {
	if s != nil {
		_, _ = k.next.Put(tx, s) // never full: the newest takes the place
	}
}

// start runs the task as a daemon of s, with what is due already.
func (k *keeper[S]) start(ctx context.Context, s *registry.Scope, due *snapshot[S]) error {
	if k.encode == nil && k.states == nil {
		return nil
	}
	if err := stm.Do(ctx, func(tx *stm.Tx) error { k.put(tx, due); return nil }); err != nil {
		return err
	}
	if k.encode != nil && k.states != nil {
		if err := s.Daemon(ctx, "chainsel lengths", k.measurer.run); err != nil {
			return err
		}
	}
	return s.Daemon(ctx, "chainsel snapshots", func(ctx context.Context, ready func()) error {
		ready()
		return k.run(ctx)
	})
}

// run ends with ctx, or with the first failure of the store. First it deletes what Open could not use, and what a crash left.
func (k *keeper[S]) run(ctx context.Context) error {
	err := k.writing.With(ctx, 1, k.dropUseless)
	for err == nil {
		err = k.next.Work(ctx, k.keepUnlessPassed)
	}
	return err
}

// dropUseless deletes what Open could not use, and the chunks without a manifest. The caller holds writing,
// because a jump may store its only snapshot under one of these numbers.
func (k *keeper[S]) dropUseless(ctx context.Context) error {
	b := new(store.Batch)
	for _, n := range k.useless {
		k.disk.Drop(b, n)
	}
	if b.Len() > 0 {
		if _, err := k.disk.Store.Apply(ctx, b, store.Queued); err != nil {
			return fmt.Errorf("chainsel: deleting a snapshot: %w", err)
		}
	}
	return k.disk.Sweep(ctx)
}

// keepUnlessPassed skips a snapshot that was due before a jump.
func (k *keeper[S]) keepUnlessPassed(ctx context.Context, s *snapshot[S]) error {
	return k.writing.With(ctx, 1, func(ctx context.Context) error {
		if s.at.BlockNo < k.floor.Load(ctx) {
			return nil
		}
		return k.keepIfReadable(ctx, s)
	})
}

// keep writes a snapshot: its parts, and when they are on their way the manifest, durably, in one batch with the end of those it supplants.
func (k *keeper[S]) keep(ctx context.Context, s *snapshot[S]) error {
	return k.commit(ctx, s, k.write(ctx, s))
}

// commit is the part of keep that follows the writing of the state.
func (k *keeper[S]) commit(ctx context.Context, s *snapshot[S], written disk.Snapshot) error {
	b, err := new(store.Batch), written.Err
	if err == nil {
		k.disk.Keep(b, written)
		err = k.supplant(ctx, b, s)
	}
	if err == nil {
		err = applied(ctx, k.disk.Store, b, store.Durable)
	}
	if err != nil {
		return fmt.Errorf("chainsel: storing a snapshot of %v: %w", s.at, err)
	}
	k.useless, k.skipped = nil, nil // only now: if a stop refuses the batch, the last snapshot drops them
	if err := stm.Do(ctx, func(tx *stm.Tx) error { k.kept.Set(tx, s.at); return nil }); err != nil {
		return err
	}
	k.emit(ctx, Event{Snapshot: snapshotWritten, Block: s.at})
	if err := k.release(ctx, s.anchor); err != nil {
		return err
	}
	return k.disk.Sweep(ctx)
}

// applied waits until a batch is as durable as asked for.
func applied(ctx context.Context, st store.Store, b *store.Batch, d store.Durability) error {
	ticket, err := st.Apply(ctx, b, d)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

// supplant drops what is not needed any more once s is stored. What no rollback passes is kept as the newest two. At the end of a life it is kept
// beside s, and the oldest of what a rollback can still pass too: of many short lives none would ever leave a state that recall can begin from.
func (k *keeper[S]) supplant(ctx context.Context, b *store.Batch, s *snapshot[S]) error {
	var wanted []chain.BlockNo
	if k.cfg.KeepSnapshots != nil {
		wanted = stm.Peek(ctx, k.cfg.KeepSnapshots)
	}
	stored, err := k.disk.Snapshots()
	if err != nil {
		return err
	}
	inDoubt := map[chain.BlockNo]bool{}
	stored = slices.DeleteFunc(stored, func(old disk.Snapshot) bool {
		// One that Open has passed over must not take the place of the one that it has used.
		passed := slices.Contains(k.skipped, old.At.BlockNo) || slices.Contains(k.useless, old.At.BlockNo)
		replaced, unknown := rolledBack(k.disk, old)
		inDoubt[old.At.BlockNo] = unknown
		stale := old.At.BlockNo != s.at.BlockNo && (passed || replaced)
		if stale {
			k.disk.Drop(b, old.At.BlockNo)
		}
		return stale
	})
	final, atEnd := snapshotsKept, s.at.BlockNo > s.anchor
	if !atEnd {
		final--
	}
	for i, old := range stored {
		oldest := i+1 == len(stored) || stored[i+1].At.BlockNo <= s.anchor
		switch n := old.At.BlockNo; {
		case n == s.at.BlockNo:
		case n > s.anchor && (!atEnd || oldest || k.atTip):
		case n <= s.anchor && final > 0:
			if !inDoubt[n] { // or else it stays, but must not count as a fallback
				final--
			}
		case k.retain > 0 && (i == 0 || stored[i-1].At.BlockNo+k.retain > s.at.BlockNo): // the next one is too new
		case slices.Contains(wanted, n):
		default:
			k.disk.Drop(b, n)
		}
	}
	return nil
}

// rolledBack reports whether the chain has another block than that of a snapshot, which can happen
// to one from the end of a run. That is unknown if the manifest is damaged, or the store fails to read the header.
func rolledBack(d disk.Chain, s disk.Snapshot) (replaced, unknown bool) {
	if s.Err != nil {
		return false, true
	}
	h, err := d.Header(s.At.BlockNo)
	if err != nil {
		return false, isReadFailure(err)
	}
	return h.Tip() != s.At, false
}

// lastSaveTimeout bounds States.Save at the end of the scope.
const lastSaveTimeout = 30 * time.Second

// tryToKeep only traces a failure, after which the next Open replays. At the end of the scope, the owner of
// Config.States may have closed its database or stopped the task that writes it.
func (k *keeper[S]) tryToKeep(ctx context.Context, s *snapshot[S]) {
	bounded, cancel := env.WithTimeout(ctx, lastSaveTimeout)
	defer cancel()
	if err := k.keep(bounded, s); err != nil {
		k.emit(ctx, Event{Snapshot: snapshotUnusable, Block: s.at, Err: err})
	}
}

// atEnd makes the last snapshot a thing that the scope releases: after the tasks have ended, and before the store is closed, which is older. last is
// the selection then, nil if its task has not ended in order. That snapshot is not read back: it supplants no final one, and the next Open reads it.
func (k *keeper[S]) atEnd(s *registry.Scope, last func() *selection[S]) error {
	_, err := registry.Acquire(s, "chainsel end", func(context.Context) (*keeper[S], error) { return k, nil },
		func(ctx context.Context, k *keeper[S]) error {
			sel := last()
			if sel == nil || sel.Tip() == k.kept.Load(ctx) || sel.Tip().BlockNo == 0 {
				return nil
			}
			final := &snapshot[S]{sel.Tip(), sel.State, sel.Fragment.Anchor().BlockNo}
			if k.states != nil {
				k.tryToKeep(ctx, final)
				return nil
			}
			err := k.keep(ctx, final)
			if errors.Is(err, store.ErrFailed) || errors.Is(err, store.ErrClosed) {
				return nil // which the store's owner reports; the next Open replays
			}
			return err
		})
	return err
}
