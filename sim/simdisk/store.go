package simdisk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Open opens the store on the disk. What a failure of the store before left open is decided here.
func (d *Disk) Open(ctx context.Context) (store.Store, error) {
	var num int
	if s := d.state.Load(ctx); s.failed != nil && !s.inUse {
		if err := d.Kill(ctx); err != nil {
			return nil, err
		}
	}
	err := d.update(ctx, func(s *state) error {
		if s.inUse {
			return ErrOpen
		}
		s.opened++
		s.inUse = true
		num = s.opened
		return nil
	})
	if err != nil {
		return nil, err
	}
	return &handle{disk: d, num: num, world: worldOf(ctx)}, nil
}

// handle is one opening of a disk: a store.Store.
type handle struct {
	disk *Disk
	num  int
	world
}

// world is how a handle, whose methods get no context, does things in the world that it was opened in.
type world struct {
	do     func(body func(tx *stm.Tx) error) error
	fault  func(site string) error
	choose func(label string, n int) int
	after  func(d time.Duration, f func())
	inTx   func() bool
}

func worldOf(ctx context.Context) world {
	ctx = env.WithoutCancel(ctx)
	inTx, after := func() bool { return false }, func(d time.Duration, f func()) { seam.StartTimer(d, f) }
	if w := seam.From(ctx); w != nil {
		after = func(d time.Duration, f func()) { w.After(d, f) }
		inTx = w.Transacting
	}
	return world{
		inTx:   inTx,
		do:     func(body func(tx *stm.Tx) error) error { return stm.Do(ctx, body) },
		fault:  func(site string) error { return env.Fault(ctx, site) },
		choose: func(label string, n int) int { return env.Choose(ctx, label, n) },
		after:  after,
	}
}

// with runs f on the disk's state, which it must not change, if h is its store and has not failed.
func (h *handle) with(f func(tx *stm.Tx, s *state) error) error {
	return h.do(func(tx *stm.Tx) error {
		s := h.disk.state.Get(tx)
		if err := h.usable(s); err != nil {
			return err
		}
		return f(tx, s)
	})
}

func (h *handle) usable(s *state) error {
	if s.opened != h.num || !s.inUse {
		return store.ErrClosed
	}
	return s.failed
}

// change is with for an f that changes the state.
func (h *handle) change(f func(tx *stm.Tx, s *state) error) error { return h.renew(f, h.disk.set) }

// step is change for a step of batches.
func (h *handle) step(f func(tx *stm.Tx, s *state) error) error { return h.renew(f, h.disk.step) }

// renew runs f on a copy of the state, and sets that.
func (h *handle) renew(f func(tx *stm.Tx, s *state) error, set func(tx *stm.Tx, s *state)) error {
	return h.with(func(tx *stm.Tx, now *state) error {
		s := *now
		if err := f(tx, &s); err != nil {
			return err
		}
		set(tx, &s)
		return nil
	})
}

// fail fails the store for good, with all open tickets.
func (h *handle) fail(cause error) error {
	cause = fmt.Errorf("%w: %w", store.ErrFailed, cause)
	_ = h.change(func(tx *stm.Tx, s *state) error { // not if it has failed or is dead
		s.completeAll(tx, cause)
		s.failed, s.busy, s.broken = cause, false, nil
		return nil
	})
	return cause
}

// Get implements store.Store.
func (h *handle) Get(key []byte) ([]byte, error) {
	s, err := h.read(key)
	if err != nil {
		return nil, err
	}
	sealed, ok := s.seen.Get(key)
	if !ok {
		return nil, store.ErrNotFound
	}
	value, err := h.disk.open(key, sealed)
	return value, h.rotten(err)
}

// read is what the disk holds, for a look at key, or at many if it is nil. In a transaction, where what never changes may be read, it is no step, and no
// fault comes about.
func (h *handle) read(key []byte) (s *state, err error) {
	if h.inTx() {
		s = h.disk.committed.Load()
		return s, h.usable(s)
	}
	if err := h.reads(key); err != nil {
		return nil, err
	}
	err = h.with(func(_ *stm.Tx, now *state) error { s = now; return nil })
	return s, err
}

// rotten is err, which fails the store if it says that a value is corrupt.
func (h *handle) rotten(err error) error {
	if !errors.Is(err, ErrCorrupt) || h.inTx() {
		return err
	}
	return h.fail(err)
}

// reads asks for the faults of a read.
func (h *handle) reads(key []byte) error {
	if err := h.fault(ReadFault); err != nil {
		return fmt.Errorf("simdisk: read: %w", err)
	}
	if key == nil || h.fault(RotFault) == nil {
		return nil
	}
	bit := h.choose("simdisk.bit", 1<<16)
	return h.change(func(_ *stm.Tx, s *state) error { s.rot(key, bit); return nil })
}

// Scan implements store.Store.
func (h *handle) Scan(from, to []byte) iter.Seq2[store.Entry, error] {
	from, to = bytes.Clone(from), bytes.Clone(to)
	return func(yield func(store.Entry, error) bool) {
		s, err := h.read(nil)
		if err != nil {
			yield(store.Entry{}, err)
			return
		}
		for e := range s.seen.Scan(from, to) {
			value, err := h.disk.open(e.Key, e.Value)
			if err != nil {
				yield(store.Entry{}, h.rotten(err))
				return
			}
			if !yield(store.Entry{Key: bytes.Clone(e.Key), Value: value}, nil) {
				return
			}
		}
	}
}
