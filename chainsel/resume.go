package chainsel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/store"
)

// readAhead is how many headers are read from the store at a time.
const readAhead = 256

// resumption is how Open goes on from what a store holds.
type resumption[S any] struct {
	cfg      *Config[S]
	disk     disk.Chain
	ends     disk.Ends
	used     chain.Tip       // of the snapshot that was used; zero if none
	cause    error           // why the last of useless could not be used
	rejected error           // the first such cause that is an ErrRejected
	useless  []chain.BlockNo // snapshots that could not be
	unread   error           // the last failure of the store that made Open pass over a snapshot
	skipped  []chain.BlockNo // snapshots that such failures, or those of States.Load, made it pass over
}

// resume reads the stored chain and checks it: links, headers, bodies, and what the ledger says; from the newest snapshot that is of use, or all
// of it from the start. It keeps the last K blocks and writes nothing.
func (r *resumption[S]) resume(ctx context.Context) (*selection[S], error) {
	ends, found, err := r.disk.Ends()
	if err != nil {
		return nil, err
	}
	start := newSelection(r.cfg.Genesis, r.cfg.Initial)
	if !found {
		return start, r.disk.Empty()
	}
	r.ends, r.disk.Base = ends, ends.Base
	if sel, err := r.near(ctx); sel != nil || err != nil {
		return sel, err
	}
	blameless := cmp.Or(r.unread, r.rejected) // neither says that the stored chain is damaged
	if ends.Base > 0 && blameless != nil {
		return nil, blameless
	}
	if ends.Base > 0 {
		return nil, r.disk.Corrupt("snapshots", errors.Join(fmt.Errorf("none is of use, and what is before block %d was never stored or is pruned", ends.Base), r.cause))
	}
	sel, err := r.replayAll(ctx, start)
	if blameless != nil && (errors.Is(err, ErrRejected) || errors.Is(err, ledger.ErrHalt)) {
		err = blameless // a ledger need not know the rules of the first blocks
	}
	return sel, err
}

// near resumes from the newest snapshot that is of use. Nil, and no error, if there is none.
func (r *resumption[S]) near(ctx context.Context) (*selection[S], error) {
	if r.cfg.Decode == nil && r.cfg.States == nil {
		return nil, nil
	}
	all, err := r.disk.Snapshots()
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		sel, err := r.from(ctx, s)
		if errors.Is(err, ledger.ErrLocal) {
			return nil, err
		}
		if ctx.Err() != nil { // err may be nil, which would mean that no snapshot is of use, or may blame the ledger
			return nil, fmt.Errorf("chainsel: resuming: %w", context.Cause(ctx))
		}
		if err == nil {
			r.used = s.At
			r.cfg.Tracer.Emit(ctx, Event{Snapshot: snapshotUsed, Block: s.At, Tip: sel.Tip()})
			return sel, nil
		}
		if errors.Is(err, ledger.ErrHalt) { // an older snapshot would lead to the same block
			return nil, err
		}
		if r.rejected == nil && errors.Is(err, ErrRejected) {
			r.rejected = err
		}
		if isReadFailure(err) { // the snapshot may be intact, so it stays until another is written
			r.skipped, r.unread = append(r.skipped, s.At.BlockNo), err
		} else if errors.As(err, new(loadFailure)) { // likewise, but the ledger has the blame
			r.skipped = append(r.skipped, s.At.BlockNo)
		} else {
			r.useless, r.cause = append(r.useless, s.At.BlockNo), err
		}
		r.cfg.Tracer.Emit(ctx, Event{Snapshot: snapshotUnusable, Block: s.At, Err: err})
	}
	return nil, nil
}

// isReadFailure reports whether a snapshot could not be used only because the store failed, and not
// because something is damaged, missing or rejected.
func isReadFailure(err error) bool {
	findings := []error{disk.ErrCorrupt, disk.ErrSnapshot, store.ErrNotFound, fs.ErrNotExist, ErrRejected}
	return !slices.ContainsFunc(findings, func(finding error) bool { return errors.Is(err, finding) })
}

// from reads a snapshot and replays what comes after it. If it is of a block that can still be rolled back, the headers before it are read too.
func (r *resumption[S]) from(ctx context.Context, s disk.Snapshot) (*selection[S], error) {
	state, err := restored(ctx, r.cfg, r.disk, s)
	if err != nil {
		return nil, err
	}
	if s.At.BlockNo <= r.ends.Anchor {
		return r.replayAll(ctx, newSelection(s.At, state))
	}
	anchor, headers, err := r.disk.After(r.ends.Anchor, s.At.BlockNo)
	if err != nil {
		return nil, err
	}
	sel, err := newSelectionAt(anchor, headers, state)
	if err != nil {
		return nil, err
	}
	return r.replayAll(ctx, sel)
}

// restored is the state of a snapshot.
func restored[S any](ctx context.Context, cfg *Config[S], d disk.Chain, s disk.Snapshot) (state S, err error) {
	h, err := d.Header(s.At.BlockNo)
	if err != nil {
		return state, err
	}
	after, err := d.Block(h)
	if err != nil {
		return state, err
	}
	var refusal error // kept from Restore, which then goes on to tell whether the snapshot is intact
	err = d.Restore(s, after, func(r io.Reader, after chain.Block) error {
		switch {
		case cfg.saved(s):
			state, refusal = cfg.States.Load(ctx, s.At)
		case cfg.Decode == nil:
			refusal = errors.New("chainsel: Config.Decode is missing")
		default:
			watched := &watchedReader{Reader: r}
			state, refusal = cfg.Decode(watched, after)
			return watched.failure // or else Restore would read on, and the ledger would get the blame
		}
		return nil
	})
	missing := cfg.saved(s) && (errors.Is(refusal, store.ErrNotFound) || errors.Is(refusal, fs.ErrNotExist))
	if err == nil && refusal != nil && !missing && !errors.Is(refusal, ledger.ErrLocal) {
		if cfg.saved(s) {
			refusal = loadFailure{refusal}
		}
		return state, fmt.Errorf("%w: the snapshot of block %d: %w", ErrRejected, s.At.BlockNo, refusal)
	}
	return state, errors.Join(refusal, err)
}

// loadFailure marks an error of States.Load that does not say that the state is missing.
type loadFailure struct{ error }

func (f loadFailure) Unwrap() error { return f.error }

// watchedReader remembers a failure of its reader, which Decode need not pass on.
type watchedReader struct {
	io.Reader
	failure error
}

func (w *watchedReader) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	if err != nil && err != io.EOF {
		w.failure = err
	}
	return n, err
}

// replayAll adds all stored blocks after sel.
func (r *resumption[S]) replayAll(ctx context.Context, sel *selection[S]) (*selection[S], error) {
	end := r.ends.Tip
	if at := sel.Tip().BlockNo; at < end.BlockNo {
		err := r.storedBlocks(at+1)(ctx, func(b chain.Block) (err error) {
			sel, err = r.replay(sel, b)
			return err
		})
		if err != nil && ctx.Err() != nil {
			err = fmt.Errorf("chainsel: resuming: %w", context.Cause(ctx))
		}
		if err != nil {
			return nil, err
		}
	}
	if tip := sel.Tip(); tip != end {
		return nil, r.disk.Corrupt("record", fmt.Errorf("the chain ends in %v instead of %v", tip, end))
	}
	return sel, r.disk.EndsAt(end.BlockNo)
}

// replay adds a stored block to sel. Blocks up to the anchor are not kept.
func (r *resumption[S]) replay(sel *selection[S], b chain.Block) (*selection[S], error) {
	h := b.Header
	if err := follows(sel.Tip(), h); err != nil {
		return nil, r.corrupt(h, err)
	}
	state, err := r.cfg.Ledger.Apply(sel.State, b)
	if err != nil {
		return nil, replayError(h, err)
	}
	keep := 0
	if h.BlockNo() > r.ends.Anchor {
		keep = int(min(h.BlockNo()-r.ends.Anchor, chain.BlockNo(r.cfg.K)))
	}
	out, _, err := sel.grown(sel.Fragment.Len()-1, []*chain.Header{h}, []S{state}, keep)
	if err == nil {
		r.cfg.forgetOldStates(out)
	}
	return out, err
}

// reapplied is the state after a stored block, from that before it.
func reapplied[S any](cfg *Config[S], d disk.Chain, before S, h *chain.Header) (after S, err error) {
	b, err := d.Block(h)
	if err != nil {
		return after, err
	}
	if after, err = cfg.Ledger.Apply(before, b); err != nil {
		return after, replayError(h, err)
	}
	return after, nil
}
