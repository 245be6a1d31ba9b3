package failure

import (
	"context"
	"errors"
	"slices"
)

// Among reports whether one of errs is a failure: not nil, and no match for context.Canceled.
func Among(errs []error) bool {
	return slices.ContainsFunc(errs, func(err error) bool {
		return err != nil && !errors.Is(err, context.Canceled)
	})
}

// Join is errors.Join, but the result does not match context.Canceled if a failure is among errs.
func Join(errs ...error) error {
	if !Among(errs) {
		return errors.Join(errs...)
	}
	parts := make([]error, len(errs))
	for i, err := range errs {
		parts[i] = Mask(err)
	}
	return errors.Join(parts...)
}

// Mask returns err, in a *Masked if it matches context.Canceled.
func Mask(err error) error {
	if errors.Is(err, context.Canceled) {
		return &Masked{Err: err}
	}
	return err
}

// Masked has the text of Err and matches all that Err matches, except context.Canceled. It has no
// Unwrap method, through which errors.Is would reach the cancellation.
type Masked struct{ Err error }

// Error returns the text of Err.
func (m *Masked) Error() string { return m.Err.Error() }

// Is reports whether Err matches a target other than context.Canceled.
func (m *Masked) Is(target error) bool { return target != context.Canceled && errors.Is(m.Err, target) }

// As is errors.As on Err.
func (m *Masked) As(target any) bool { return errors.As(m.Err, target) }
