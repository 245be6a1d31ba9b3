package up

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

// closeMax is how long the network may take to end before what is left is named.
const closeMax = 15 * time.Second

// errOver ends the network's scope when the run is over; it is no failure.
var errOver = errors.New("the run is over")

// remains takes errOver out of what the scope ended with, and tells leaks from failures. A failure names the leaks beside it.
func remains(err error) (leaks []string, failure error) {
	var rest []error
	for _, e := range parts(err) {
		var stuck *registry.StuckError
		switch {
		case e == errOver:
		case errors.As(e, &stuck):
			for _, t := range stuck.Left {
				leaks = append(leaks, t.Kind+" "+t.Name)
			}
		default:
			rest = append(rest, e)
		}
	}
	if len(rest) > 0 && len(leaks) > 0 {
		rest = append(rest, fmt.Errorf("left running: %s", strings.Join(leaks, ", ")))
	}
	return leaks, errors.Join(rest...)
}

// parts are the errors that errors.Join made err of, or err alone: an error that wraps several in one sentence stays whole.
func parts(err error) []error {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok || errors.Join(joined.Unwrap()...).Error() != err.Error() {
		return []error{err}
	}
	var all []error
	for _, e := range joined.Unwrap() {
		all = append(all, parts(e)...)
	}
	return all
}

// Serve runs body in a scope until it returns, and reports failures and leaks. The scope does not
// end with ctx, so that the shutdown is the same in all cases.
func Serve(ctx context.Context, name string, body func(context.Context, *registry.Scope) error) error {
	leaks, failure := remains(registry.Run(env.WithoutCancel(ctx), func(ctx context.Context, s *registry.Scope) error {
		return cmp.Or(body(ctx, s), errOver)
	}, registry.WithName(name), registry.WithGrace(closeMax)))
	if failure == nil && len(leaks) > 0 {
		return fmt.Errorf("left running: %v", leaks)
	}
	return failure
}
