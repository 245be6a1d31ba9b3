package registry

import "context"

// Package context cancels the children of a context one after another. A task that reacts at once, say by closing a
// network, could then make a sibling fail that has not been cancelled yet. So a task gets the error of its context
// only when the cancellation has reached every task that it is going to reach. In a simulation, cancelling is one step.

// propagatedErr is Err, but first waits for a cancellation of this scope, or of one above it, that is under way.
func (n *ending) propagatedErr() error {
	err := n.Err()
	if err != nil && !n.propagated.Load() {
		n.awaitCancellations()
	}
	return err
}

func (n *ending) awaitCancellations() {
	if n.state.Load() == made && n.hasChild.Load() {
		awaitPropagation(n.ctx)
	}
	if c, ok := n.outer.(*checkpoint); ok {
		c.walking.Lock()
		defer c.walking.Unlock()
	}
	if n.outer.Err() != nil {
		awaitPropagation(n.outer)
		if parent := entryOf(n.outer); parent != nil {
			_ = parent.Err()
		}
	}
	n.propagated.Store(true)
}

// noteChild must be called before a context is derived from the scope's. Without one, its tasks need not wait.
func (n *ending) noteChild() {
	if !n.hasChild.Load() {
		n.hasChild.Store(true)
	}
}

// awaitPropagation waits until a cancelled context has cancelled all of its descendants. Cause takes the lock that
// the context holds until then.
func awaitPropagation(ctx context.Context) { _ = context.Cause(ctx) }
