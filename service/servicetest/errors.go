package servicetest

import (
	"errors"
	"fmt"
)

// The faults of a machine.
var (
	ErrEarlyEffects       = errors.New("servicetest: effects of Apply are stored before Commit")
	ErrSplitCommit        = errors.New("servicetest: Commit does not store the records and the effects in one transaction")
	ErrBlindApply         = errors.New("servicetest: Apply does not see the uncommitted writes of earlier commands")
	ErrViewChanged        = errors.New("servicetest: a view changes after OpenSnapshot has returned it")
	ErrOldStateKept       = errors.New("servicetest: RestoreSnapshot keeps a part of the old state")
	ErrNotCanonical       = errors.New("servicetest: Canonical is set, but equal states save different bytes")
	ErrNondeterministic   = errors.New("servicetest: Apply or Config.State is not deterministic")
	ErrLossySnapshot      = errors.New("servicetest: a snapshot does not restore the state that it was taken of")
	ErrRestart            = errors.New("servicetest: a restart does not bring back what was committed and synced")
	ErrNotEmpty           = errors.New("servicetest: the machine is not Durable, but does not start empty")
	ErrInterruptedRestore = errors.New("servicetest: RestoreSnapshot does not recover from an interrupted restore")
)

// ErrConfig means that the Config allows no check.
var ErrConfig = errors.New("servicetest: invalid configuration")

// blame returns nil if err is nil. Otherwise it adds the history that has led to err, and the fault that
// such a history reveals, unless err has a cause of its own.
func blame(err, fault error, history string) error {
	var known diagnosis
	switch {
	case err == nil:
		return nil
	case errors.As(err, &known):
		fault = known.fault
	}
	return fmt.Errorf("%w\nhistory: %s\nfinding: %w", fault, history, err)
}

// diagnosis is a finding that means the same fault in any history.
type diagnosis struct {
	error
	fault error
}

// difference quotes two texts around the first byte in which they differ.
func difference(subject, got, want string) error {
	if got == want {
		return nil
	}
	const margin = 80
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	excerpt := func(s string) string { return s[max(at-margin, 0):min(at+margin, len(s))] }
	return fmt.Errorf("%s differs from the unbroken run at byte %d\n    got: %q\n   want: %q", subject, at, excerpt(got), excerpt(want))
}
