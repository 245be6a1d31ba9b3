package cli

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"

	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

// pullInTask is [iter.Pull] on a task of its own. That function crashes if a caller has locked its thread, as a ledger may.
// The channel is closed at the end of seq. The function stop waits for that end, and may be called again.
func pullInTask[T any](s *registry.Scope, seq iter.Seq[T]) (_ <-chan T, stop func()) {
	values := make(chan T)
	stopped := make(chan struct{})
	s.Go("pull", func(context.Context) error {
		defer close(values)
		for value := range seq {
			select {
			case values <- value:
			case <-stopped:
				return nil
			}
		}
		return nil
	})
	return values, sync.OnceFunc(func() {
		close(stopped)
		for range values { // until the task has ended
		}
	})
}

// holdOpen keeps a store open until release, which returns the opener's error.
func holdOpen(ctx context.Context, s *registry.Scope, open storeOpener, at folder.Place) (_ store.Store, release func() error, _ error) {
	var result error
	stores, stop := pullInTask(s, func(yield func(store.Store) bool) {
		result = open(ctx, at, func(_ context.Context, st store.Store) error {
			for yield(st) { // only the first is used, and the others wait for release
			}
			return nil
		})
	})
	st, opened := <-stores
	if !opened {
		return nil, nil, cmp.Or(result, store.ErrClosed)
	}
	return st, func() error {
		stop()
		return result
	}, nil
}

// onDemandStore is open for reading until the first Apply, which opens it again for writing.
// Keeping the writes in memory would be wrong for a ledger that pairs them with effects elsewhere.
type onDemandStore struct {
	scope *registry.Scope
	hold  func(storeOpener) (_ store.Store, release func() error, _ error)

	mu       sync.Mutex
	inner    store.Store  // nil while it is closed
	release  func() error // closes inner
	failure  error        // why it has closed, unless by Close
	reopened bool
	refusal  error // why it could not be opened for writing
	scans    map[*resumableScan]bool
}

func newOnDemandStore(ctx context.Context, s *registry.Scope, at folder.Place) *onDemandStore {
	return &onDemandStore{
		scope: s,
		hold:  func(open storeOpener) (store.Store, func() error, error) { return holdOpen(ctx, s, open, at) },
		scans: map[*resumableScan]bool{},
	}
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
		scan.resume(s.scope, s.inner)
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

// Disk implements [store.Store]. It returns nil, because no node runs on this store, and the inner one changes.
func (s *onDemandStore) Disk() *store.Disk { return nil }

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
		scan.resume(s.scope, s.inner)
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
	steps    <-chan scanStep
	stop     func()
	ahead    scanStep // read early, because a store takes its snapshot only at the first step
}

func (r *resumableScan) resume(s *registry.Scope, st store.Store) {
	entries := st.Scan(r.from, r.to)
	r.steps, r.stop = pullInTask(s, func(yield func(scanStep) bool) {
		for entry, err := range entries {
			if !yield(scanStep{entry, err, true}) {
				return
			}
		}
	})
	r.ahead = <-r.steps
}

func (r *resumableScan) take() scanStep {
	step := r.ahead
	r.from = slices.Concat(step.entry.Key, []byte{0})
	r.ahead = <-r.steps
	return step
}
