package retry

import (
	"errors"
	"fmt"

	"kit/stm"
)

func withAlternative(tx *stm.Tx, q *jobs) (int, error) {
	return stm.Select(tx, q.Take, func(*stm.Tx) (int, error) { return -1, nil })
}

func passesOn(tx *stm.Tx, q *jobs, waits *int) (int, error) {
	v, err := q.Take(tx)
	if errors.Is(err, stm.ErrRetry) {
		*waits = 1
		return 0, err
	}
	if err == stm.ErrRetry {
		return 0, stm.ErrRetry
	}
	if err == stm.ErrRetry {
		tx.Retry()
	}
	tx.Check(err != stm.ErrRetry)
	return v, nil
}

func wrapsOtherErrors(tx *stm.Tx, q *jobs, last *stm.Var[int]) error {
	v, err := q.Take(tx)
	if err != nil && !errors.Is(err, stm.ErrRetry) {
		return fmt.Errorf("no job: %v", err)
	}
	if err != nil {
		return err
	}
	last.Set(tx, v)
	return nil
}

func returnsItsNamedResult(tx *stm.Tx, q *jobs) (v int, err error) {
	if v, err = q.Take(tx); err == stm.ErrRetry {
		return
	}
	return v + 1, nil
}

// A function of the program's own that returns ErrRetry has not ended the run.
func notYet(*stm.Tx) error { return stm.ErrRetry }

func handlesItsOwn(tx *stm.Tx, q *jobs) error {
	_, err := q.Take(tx)
	if err != nil {
		return err
	}
	if err = notYet(tx); errors.Is(err, stm.ErrRetry) {
		return nil
	}
	return err
}
