package txsubmission

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// roundMax is the longest way of a transaction over the link of pulling: three messages of up to 2 ms,
// and the request for IDs that may still be under way.
const roundMax = 8 * time.Millisecond

// submitter adds urgent transactions to a served pool, and notes how long each takes to the peer.
type submitter struct {
	us, theirs *pool
	delays     []time.Duration
	arrived    [][]byte // at the peer, and in no block yet
}

func (s *submitter) submit(ctx context.Context, raws ...[]byte) error {
	began := env.Now(ctx)
	err := errors.Join(s.theirs.add(ctx, raws...), s.us.has(ctx, raws...))
	s.delays = append(s.delays, env.Now(ctx).Sub(began))
	s.arrived = append(s.arrived, raws...)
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

// quickChain removes what has reached the peer at the end of each slot, and counts it.
func (s *submitter) quickChain(ctx context.Context, slot time.Duration, blocks int) (included int, err error) {
	for range blocks {
		if err := env.Sleep(ctx, slot); err != nil {
			return 0, err
		}
		block := s.arrived
		s.arrived, included = nil, included+len(block)
		if err := s.theirs.remove(ctx, block...); err != nil {
			return 0, err
		}
	}
	return included, nil
}

// payInTurn submits each transaction a pause after the block of the one before.
func (s *submitter) payInTurn(ctx context.Context, pause time.Duration, raws [][]byte) error {
	for _, raw := range raws {
		if err := errors.Join(env.Sleep(ctx, pause), s.submit(ctx, raw)); err != nil {
			return err
		}
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			_, pending := s.theirs.Bytes(tx, chain.HashOf(raw))
			tx.Check(!pending)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func TestSeveralClientsOfAQuickChainMissFewBlocks(t *testing.T) {
	const clients, blocks = 4, 40
	for _, slot := range []time.Duration{20 * time.Millisecond, 40 * time.Millisecond} {
		var included int
		submitting(t, func(ctx context.Context, s *submitter) error {
			return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) (err error) {
				for i := range clients {
					registry.Supervise(scope, "client", registry.Restart{}, func(ctx context.Context) error {
						return s.payInTurn(ctx, time.Duration(i)*slot/4/clients, loose(1+i*2*blocks, 2*blocks, 8))
					})
				}
				included, err = s.quickChain(ctx, slot, blocks)
				return err
			})
		})
		assert.GreaterOrEqual(t, included, clients*blocks*9/10, "slots of %v", slot)
	}
}

func TestStreamIsGroupedBetweenBlocks(t *testing.T) {
	const slot, blocks, perBlock = 100 * time.Millisecond, 20, 10
	rounds, _ := submitting(t, func(ctx context.Context, s *submitter) error {
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			scope.Go("chain", func(ctx context.Context) error {
				_, err := s.quickChain(ctx, slot, blocks)
				return err
			})
			for _, raw := range loose(1, blocks*perBlock, 8) {
				scope.Go("client", func(ctx context.Context) error { return s.submit(ctx, raw) })
				if err := env.Sleep(ctx, slot/perBlock); err != nil {
					return err
				}
			}
			return nil
		})
	})
	require.Less(t, rounds, blocks*perBlock*3/5)
}
