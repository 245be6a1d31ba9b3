package keyclaim

import (
	"context"
	"fmt"
)

// Watch stands in for the claim of a module that has no scope and is never closed. Nothing tells a second such module
// from a restart, so a Watch refuses nobody. Instead, once one of the two has written, the other may not.
type Watch struct {
	claim    *Claim
	outdated bool // guarded by the table's lock
}

// NewWatch returns [ErrInUse] if a claim has some of the keys.
func NewWatch(ctx context.Context, st any, owner, prefix string) (*Watch, error) {
	w := new(Watch)
	w.claim = &Claim{owner: owner, watch: w}
	if err := w.claim.Add(st, prefix); err != nil {
		return nil, err
	}
	// A simulated task may open an unused store with context.Background, and asking that for its world would panic.
	if !w.besideClaim() {
		return w, nil
	}
	probe, err := Take(ctx, st, owner, prefix)
	if err != nil {
		w.claim.Release()
		return nil, err
	}
	probe.Release()
	return w, nil
}

// besideClaim reports whether a claim of any world, live or not, has some of the keys.
func (w *Watch) besideClaim() bool {
	claims.mu.Lock()
	defer claims.mu.Unlock()
	for _, p := range w.claim.places {
		for other := range claims.overlapping(p) {
			if other.watch == nil {
				return true
			}
		}
	}
	return false
}

// Write precedes each write. It returns [ErrInUse] if the owner of another Watch has written since w was made, because
// what the owner of w remembers of the store is then wrong.
func (w *Watch) Write() error {
	claims.mu.Lock()
	defer claims.mu.Unlock()
	if w.outdated {
		return fmt.Errorf("%w: %s cannot write, since another has written the same keys after it was opened; %s", ErrInUse, w.claim.owner, remedy)
	}
	for _, p := range w.claim.places {
		for other := range claims.overlapping(p) {
			if other.watch != nil && other.watch != w {
				other.watch.outdated = true
			}
		}
	}
	return nil
}
