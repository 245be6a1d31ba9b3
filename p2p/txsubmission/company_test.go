package txsubmission

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// calm is a source of which only some transactions are urgent, and only some are news to the peer.
type calm struct {
	*pool
	urgent func(ticket uint64) bool // one after it
	known  func(ticket uint64) bool
}

func (c calm) Urgent(_ *stm.Tx, ticket uint64) bool { return c.urgent(ticket) }

func (c calm) After(tx *stm.Tx, ticket uint64) (next uint64, id chain.Hash, bytes int, ok bool) {
	next, id, bytes, ok = c.pool.After(tx, ticket)
	if c.known(next) {
		bytes = 0
	}
	return next, id, bytes, ok
}

func never(uint64) bool { return false }

// trickle adds a transaction every 20 ms, 100 in all, and says how many rounds of ids it took to tell of them.
func trickle(src func(theirs *pool) Source) (rounds int, err error) {
	rep := sim.Run(1, func(ctx context.Context) error {
		us, theirs := newPool(), newPool()
		r, err := pulling(ctx, client(config(us)), func(ctx context.Context) error {
			for i := range 100 {
				if err := errors.Join(theirs.add(ctx, transaction(i+1, 0, 100)), env.Sleep(ctx, 20*time.Millisecond)); err != nil {
					return err
				}
				if i == 0 && len(us.state.Load(ctx).known) != 1 {
					return errors.New("the first one was not announced at once")
				}
			}
			return us.knows(ctx, 100)
		}, serving(src(theirs)))
		rounds = r.taps[0].rounds
		return errors.Join(err, r.honest())
	})
	return rounds, rep.Err
}

// What is not urgent is announced in company, but after a quiet time at once.
func TestCompany(t *testing.T) {
	rounds, err := trickle(func(p *pool) Source { return calm{p, never, never} })
	require.NoError(t, err)
	require.LessOrEqual(t, rounds, 8)
	rounds, err = trickle(func(p *pool) Source { return p })
	require.NoError(t, err)
	require.Greater(t, rounds, 50, "urgent ones do not wait for the rest to end")
	rounds, err = trickle(func(p *pool) Source { return calm{p, func(ticket uint64) bool { return ticket < 50 }, never} })
	require.NoError(t, err)
	require.Greater(t, rounds, 25, "one urgent one takes those before it along")
}

// Company is waited for where there is little of it: a full window goes out as fast as the peer asks.
func TestCompanyIsFast(t *testing.T) {
	rep := sim.Run(1, func(ctx context.Context) error {
		us, theirs := newPool(), newPool(loose(1, 8*windowMin, 100)...)
		start := env.Now(ctx)
		_, err := pulling(ctx, client(config(us)), func(ctx context.Context) error { return us.knows(ctx, 8*windowMin) }, serving(calm{theirs, never, never}))
		if took := env.Now(ctx).Sub(start); took > time.Second {
			err = errors.Join(err, fmt.Errorf("it took %v", took))
		}
		return err
	})
	require.NoError(t, rep.Err)
}

// What the peer has is passed over, and what stands behind it is not held up.
func TestPassedOver(t *testing.T) {
	odd := func(ticket uint64) bool { return ticket%2 == 1 }
	inBoth(t, func(ctx context.Context) error {
		us, theirs := newPool(), newPool()
		r, err := pulling(ctx, client(config(us)), func(ctx context.Context) error {
			for i := range 3 { // an announcement may hold none at all
				if err := errors.Join(theirs.add(ctx, transaction(2*i+1, 0, 100)), theirs.add(ctx, transaction(2*i+2, 0, 100)), us.knows(ctx, i+1)); err != nil {
					return err
				}
			}
			return nil
		}, serving(calm{theirs, func(uint64) bool { return true }, odd}))
		return errors.Join(err, r.honest(), us.tally(ctx, 3, 0))
	})
}

// A peer that asks for nothing of what it is told of is told less often, until it does ask.
func TestKnownCompany(t *testing.T) {
	rounds := func(known bool) (n int) {
		rep := sim.Run(1, func(ctx context.Context) error {
			us, theirs := newPool(), newPool()
			r, err := pulling(ctx, client(config(us)), func(ctx context.Context) error {
				for i := range 200 {
					tx := transaction(i+1, 0, 100)
					if known {
						if err := us.add(ctx, tx); err != nil {
							return err
						}
					}
					if err := errors.Join(theirs.add(ctx, tx), env.Sleep(ctx, 50*time.Millisecond)); err != nil {
						return err
					}
				}
				return us.knows(ctx, 200)
			}, serving(calm{theirs, never, never}))
			n = r.taps[0].rounds
			return errors.Join(err, r.honest())
		})
		require.NoError(t, rep.Err)
		return n
	}
	asked, spared := rounds(false), rounds(true)
	t.Logf("%d rounds for who asks, %d for who knows all", asked, spared)
	require.Less(t, 2*spared, asked)
}
