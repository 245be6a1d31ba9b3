package cli

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"

	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/store"
)

// holdOpen keeps a store open until release, which returns the opener's error.
func holdOpen(ctx context.Context, open storeOpener, at folder.Place) (_ store.Store, release func() error, err error) {
	var result error
	next, stop := iter.Pull(func(yield func(store.Store) bool) {
		result = open(ctx, at, func(_ context.Context, st store.Store) error {
			yield(st)
			return nil
		})
	})
	st, opened := next()
	if !opened {
		return nil, nil, result
	}
	return st, func() error {
		stop()
		return result
	}, nil
}

// onDemandStore is open for reading until the first Apply, which opens it again for writing.
type onDemandStore struct {
	hold func(storeOpener) (_ store.Store, release func() error, _ error)

	mu       sync.Mutex
	inner    store.Store  // nil while it is closed
	release  func() error // closes inner
	failure  error        // why it has closed, unless by Close
	reopened bool
	refusal  error // why it could not be opened for writing
	scans    map[*resumableScan]bool
}

func (s *onDemandStore) open(open storeOpener) (err error) {
	s.inner, s.release, err = s.hold(open)
	return err
}

// close suspends the running scans, for which the inner store would wait.
func (s *onDemandStore) close() {
	if s.inner == nil {
		return
	}
	for scan := range s.scans {
		scan.stop()
	}
	s.inner = nil
	s.failure = s.release()
}

func (s *onDemandStore) closedError() error { return cmp.Or(s.failure, store.ErrClosed) }

// reopen opens the store for writing. Nothing was written yet, so the running scans continue on the same data.
func (s *onDemandStore) reopen() {
	s.reopened = true
	s.close()
	if s.failure != nil {
		return
	}
	s.refusal = s.open(openToWrite)
	if s.refusal != nil { // a ledger may do without its write, as on files that are read-only
		s.failure = s.open(openToRead)
	}
	if s.failure != nil {
		return
	}
	for scan := range s.scans {
		scan.resume(s.inner)
	}
}

// Get implements [store.Store].
func (s *onDemandStore) Get(key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inner == nil {
		return nil, s.closedError()
	}
	return s.inner.Get(key)
}

// Apply implements [store.Store].
func (s *onDemandStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inner != nil && !s.reopened {
		s.reopen()
	}
	switch {
	case s.inner == nil:
		return nil, s.closedError()
	case s.refusal != nil:
		return nil, s.refusal
	}
	return s.inner.Apply(ctx, b, d)
}

// Close implements [store.Store]. It also returns the error of a failed reopening.
func (s *onDemandStore) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.close()
	return s.failure
}

// Scan implements [store.Store]. The loop's body may make the first write.
func (s *onDemandStore) Scan(from, to []byte) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) {
		scan := &resumableScan{from: from, to: to}
		defer s.endScan(scan)
		for {
			step := s.step(scan)
			if !step.found || !yield(step.entry, step.err) || step.err != nil {
				return
			}
		}
	}
}

func (s *onDemandStore) step(scan *resumableScan) scanStep {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inner == nil {
		return scanStep{err: s.closedError(), found: true}
	}
	if !s.scans[scan] {
		s.scans[scan] = true
		scan.resume(s.inner)
	}
	return scan.take()
}

func (s *onDemandStore) endScan(scan *resumableScan) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.scans[scan] {
		delete(s.scans, scan)
		scan.stop()
	}
}

// scanStep is one result of a scan, or its end.
type scanStep struct {
	entry store.Entry
	err   error
	found bool
}

// resumableScan is a scan that can continue on another store with the same data.
type resumableScan struct {
	from, to []byte // the keys that it has not returned
	next     func() (store.Entry, error, bool)
	stop     func()
	ahead    scanStep // read early, because a store takes its snapshot only at the first step
}

func (r *resumableScan) resume(st store.Store) {
	r.next, r.stop = iter.Pull2(st.Scan(r.from, r.to))
	r.readAhead()
}

func (r *resumableScan) readAhead() { r.ahead.entry, r.ahead.err, r.ahead.found = r.next() }

func (r *resumableScan) take() scanStep {
	step := r.ahead
	r.from = slices.Concat(step.entry.Key, []byte{0})
	r.readAhead()
	return step
}
