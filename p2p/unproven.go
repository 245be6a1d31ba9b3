package p2p

import "errors"

// ErrUnproven marks a violation that is no proof of malice: an honest peer with another software
// version or configuration could have caused it. A peer ledger refuses such a peer only briefly.
var ErrUnproven = errors.New("p2p: no proof of malice")

// Unproven returns an error with the text of err that matches both err and [ErrUnproven], or nil if
// err is nil. Pass it to [Session.Invalid].
func Unproven(err error) error {
	if err == nil {
		return nil
	}
	return unprovenError{err}
}

type unprovenError struct{ error }

func (e unprovenError) Unwrap() []error { return []error{e.error, ErrUnproven} }
