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
	w := &Watch{claim: New(ctx, owner)}
	w.claim.watch = w
	return w, w.claim.Add(st, prefix)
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
		for other := range claims.overlapping(w.claim, p) {
			if other.watch != nil && other.watch != w {
				other.watch.outdated = true
			}
		}
	}
	return nil
}
