package proptest_test

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
	"github.com/synodkit/synod/sync/prop/proptest"
)

type lockCall = func(context.Context) error

// turnsErrors joins what Turns finds in a fair lock whose calls have passed through wrap.
func turnsErrors(seeds uint64, wrap func(enter, leave lockCall) (lockCall, lockCall)) (all error) {
	for seed := range seeds {
		_, err := simulate(seed, func(ctx context.Context) error {
			l := gate.NewRWLock()
			enter, leave := wrap(l.Lock, func(ctx context.Context) error {
				stm.Commit(ctx, l.Unlock)
				return nil
			})
			return proptest.Turns(ctx, enter, leave)
		})
		all = errors.Join(all, err)
	}
	return all
}

func TestTurnsFindsWhatALockDoesToCallersThatGiveUp(t *testing.T) {
	for text, instead := range map[string]error{"entered what somebody else has": nil, io.EOF.Error(): io.EOF} {
		require.ErrorContains(t, turnsErrors(5, func(enter, leave lockCall) (lockCall, lockCall) {
			return func(ctx context.Context) error {
				if enter(ctx) != nil {
					return instead
				}
				return nil
			}, leave
		}), text)
	}
}

// The first call of each kind is that of Turns itself, and the second that of a caller.
func TestTurnsReportsAFailedCall(t *testing.T) {
	for _, nth := range []int{1, 2} {
		failing := func(f lockCall) lockCall {
			calls := 0
			return func(ctx context.Context) error {
				err := f(ctx)
				if err != nil {
					return err
				}
				calls++
				return map[int]error{nth: io.EOF}[calls]
			}
		}
		require.ErrorIs(t, turnsErrors(1, func(enter, leave lockCall) (lockCall, lockCall) { return failing(enter), leave }), io.EOF)
		require.ErrorIs(t, turnsErrors(1, func(enter, leave lockCall) (lockCall, lockCall) { return enter, failing(leave) }), io.EOF)
	}
}
