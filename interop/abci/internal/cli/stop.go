package cli

import (
	"context"
	"errors"
	"slices"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
)

// onlyStopped reports whether err says nothing but that the node was stopped for the given cause.
// errors.Is would also say so of a failure that is joined with such an error.
func onlyStopped(err, cause error) bool {
	stopped := func(part error) bool { return onlyStopped(part, cause) }
	failed := func(part error) bool { return !stopped(part) }
	switch e := err.(type) {
	case *registry.PanicError: // whatever its value is
		return false
	case *registry.ClosedError: // a failure that has closed the scope is a part of its own
		return true
	case interface{ Unwrap() []error }:
		parts := e.Unwrap()
		if joined := errors.Join(parts...); joined != nil && joined.Error() == err.Error() {
			return !slices.ContainsFunc(parts, failed)
		}
		return slices.ContainsFunc(parts, stopped) // one sentence wraps both its kind and its reason
	case interface{ Unwrap() error }:
		if inner := e.Unwrap(); inner != nil && err != cause {
			return stopped(inner)
		}
	}
	// The network may see the signal before the node does.
	return errors.Is(err, cause) || errors.Is(err, context.Canceled) || errors.Is(err, p2p.ErrGone)
}
