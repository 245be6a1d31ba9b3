package txsubmission

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
)

// roundMax is the longest way of a transaction over the link of pulling: three messages of up to 2 ms,
// and the request for IDs that may still be under way.
const roundMax = 8 * time.Millisecond

// submitter adds urgent transactions to a served pool, and notes how long each takes to the peer.
type submitter struct {
	us, theirs *pool
	delays     []time.Duration
}

func (s *submitter) submit(ctx context.Context, raws ...[]byte) error {
	began := env.Now(ctx)
	err := errors.Join(s.theirs.add(ctx, raws...), s.us.has(ctx, raws...))
	s.delays = append(s.delays, env.Now(ctx).Sub(began))
	return err
}

// submitting runs a session in the simulator, and returns its rounds of IDs and the longest delay.
func submitting(t *testing.T, work func(context.Context, *submitter) error) (rounds int, delay time.Duration) {
	s := &submitter{us: newPool(), theirs: newPool()}
	rep := sim.Run(1, func(ctx context.Context) error {
		r, err := pulling(ctx, client(config(s.us)), func(ctx context.Context) error { return work(ctx, s) }, serving(s.theirs))
		rounds = r.taps[0].rounds
		return errors.Join(err, r.honest())
	})
	require.NoError(t, rep.Err)
	return rounds, slices.Max(s.delays)
}

func TestStreamOfUrgentTransactionsIsGrouped(t *testing.T) {
	const count, gap = 200, 10 * time.Millisecond // slow enough for a round each
	rounds, delay := submitting(t, func(ctx context.Context, s *submitter) error {
		return registry.Run(ctx, func(ctx context.Context, clients *registry.Scope) error {
			for _, raw := range loose(1, count, 8) {
				clients.Go("client", func(ctx context.Context) error { return s.submit(ctx, raw) })
				if err := env.Sleep(ctx, gap); err != nil {
					return err
				}
			}
			return env.Sleep(ctx, time.Second)
		})
	})
	require.Less(t, rounds, count/3)
	require.LessOrEqual(t, delay, urgentInterval+roundMax)
}

func TestFewUrgentTransactionsDoNotWait(t *testing.T) {
	_, delay := submitting(t, func(ctx context.Context, s *submitter) (err error) {
		for burst := range 3 {
			for _, raw := range loose(1+8*burst, 8, 8) {
				err = errors.Join(err, s.submit(ctx, raw))
			}
			err = errors.Join(err, env.Sleep(ctx, urgentBurst))
		}
		return err
	})
	require.LessOrEqual(t, delay, roundMax)
}

func TestClientThatWaitsForEachBlockIsNotSlowed(t *testing.T) {
	_, delay := submitting(t, func(ctx context.Context, s *submitter) (err error) {
		for _, raw := range loose(1, 100, 8) {
			err = errors.Join(err, s.submit(ctx, raw), s.theirs.remove(ctx, raw))
		}
		return err
	})
	require.LessOrEqual(t, delay, roundMax)
}

func TestQuickAnswersLeaveNoDebt(t *testing.T) {
	_, delay := submitting(t, func(ctx context.Context, s *submitter) (err error) {
		for _, raw := range loose(1, 100, 8) {
			err = errors.Join(err, s.submit(ctx, raw), s.theirs.remove(ctx, raw))
		}
		for _, raw := range loose(101, 2, 8) {
			err = errors.Join(err, s.submit(ctx, raw))
		}
		return err
	})
	require.LessOrEqual(t, delay, urgentInterval+roundMax)
}
