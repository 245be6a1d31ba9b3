package retry

import (
	"errors"

	"kit/stm"
	"kit/sync/queue"
)

type jobs = queue.Queue[int]

func orDefault(tx *stm.Tx, q *jobs) (int, error) {
	v, err := q.Take(tx)
	if errors.Is(err, stm.ErrRetry) { // want `the ErrRetry of q.Take is handled, but the transaction waits anyway: .*stm.Select.* \[retry\]`
		return -1, nil
	}
	return v, err
}

func orSecond(tx *stm.Tx, first, second *jobs) (int, error) {
	if v, err := first.Take(tx); stm.ErrRetry != err { // want `first.Take`
		return v, err
	}
	return second.Take(tx)
}

func drain(tx *stm.Tx, q *jobs) (all []int, err error) {
	for {
		var v int
		if v, err = q.Take(tx); !(err != stm.ErrRetry) { // want `q.Take`
			break
		}
		all = append(all, v)
	}
	return all, nil
}

func count(tx *stm.Tx, q *jobs, misses *stm.Var[int]) error {
	_, err := stm.Select(tx, q.Take)
	switch err {
	case stm.ErrRetry: // want `stm.Select`
		misses.Set(tx, misses.Get(tx)+1)
	}
	return err
}

func inACase(tx *stm.Tx, q *jobs) error {
	switch _, err := q.Take(tx); {
	case errors.Is(err, stm.ErrRetry): // want `q.Take`
		return errors.New("empty")
	default:
		return err
	}
}

func isEmpty(tx *stm.Tx, q *jobs) bool {
	_, err := q.Take(tx)
	return err == stm.ErrRetry // want `q.Take`
}
