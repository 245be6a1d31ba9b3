package txsubmission

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// judging is a ForgetfulSink that gives one verdict on all that it is offered, and a session that offers to it.
type judging struct {
	follower
	session    *pull
	generation *stm.Var[uint64]
	verdict    func(ctx context.Context) error
	offered    []int
}

func newJudging() *judging {
	j := &judging{follower: newFollower(), generation: stm.NewVar(uint64(7))}
	j.verdict = func(context.Context) error { return errRefused }
	cfg := j.config()
	cfg.Sink = func(p2p.PeerID) Sink { return j }
	j.session = newPull(client(cfg))
	return j
}

func (j *judging) Generation(tx *stm.Tx) uint64 { return j.generation.Get(tx) }

func (j *judging) Offer(ctx context.Context, raw []byte) error {
	j.offered = append(j.offered, numberOf(raw))
	return j.verdict(ctx)
}

// reply gives the session a reply, and returns the numbers of all that it offers then.
func (j *judging) reply(ctx context.Context, t *testing.T, raws ...[]byte) []int {
	j.offered = nil
	require.NoError(t, j.session.take(ctx, announce(raws...).IDs, raws))
	return j.offered
}

// block moves the tip after a time, and returns the numbers of what is retried then.
func (j *judging) block(ctx context.Context, t *testing.T, after time.Duration) []int {
	require.NoError(t, errors.Join(env.Sleep(ctx, after), j.extend(ctx)))
	return j.reply(ctx, t)
}

// The sink may have forgotten a block that included the transaction.
func TestRefusalIsRetriedOnlyInItsGeneration(t *testing.T) {
	all := loose(1, 3, 8)
	simulate(t, func(ctx context.Context) {
		j := newJudging()
		j.reply(ctx, t, all[0])
		require.Equal(t, []int{1}, j.block(ctx, t, time.Second))
		require.Equal(t, []int{1}, j.block(ctx, t, time.Second))

		j.generation.Store(ctx, 8)
		j.reply(ctx, t, all[1:]...)
		require.Equal(t, []int{2, 3}, j.block(ctx, t, time.Second), "a later refusal takes no older one along")

		j.verdict = func(ctx context.Context) error {
			j.generation.Store(ctx, 9)
			return errRefused
		}
		require.Equal(t, []int{2}, j.block(ctx, t, time.Second), "a change ends a pass")
		require.Empty(t, j.session.retries.txs)
	})
}

func TestWhichVerdictsKeepATransaction(t *testing.T) {
	errFinal := errors.New("never valid")
	for name, c := range map[string]struct {
		first, second error
		want          []int
	}{
		"a final refusal":      {errFinal, errRefused, nil},
		"taken at a retry":     {errRefused, nil, []int{1}},
		"final at a retry":     {errRefused, errFinal, []int{1}},
		"malformed at a retry": {errRefused, errMalformed, []int{1}},
		"no room at a retry":   {errRefused, errFull, []int{1, 1}},
	} {
		simulate(t, func(ctx context.Context) {
			j := newJudging()
			j.verdict = func(context.Context) error { return c.first }
			j.reply(ctx, t, transaction(1, 0, 8))
			j.verdict = func(context.Context) error { return c.second }
			require.Equal(t, c.want, append(j.block(ctx, t, time.Second), j.block(ctx, t, time.Second)...), name)
		})
	}
}

func TestRetriesPrecedeAReplyOnlyAfterANewTip(t *testing.T) {
	all := loose(1, 3, 8)
	simulate(t, func(ctx context.Context) {
		j := newJudging()
		j.reply(ctx, t, all[0])
		require.NoError(t, j.extend(ctx))
		require.Equal(t, []int{1, 2}, j.reply(ctx, t, all[1]))
		require.NoError(t, env.Sleep(ctx, time.Minute))
		require.Equal(t, []int{3}, j.reply(ctx, t, all[2]))
	})
}

func TestPauseBetweenPassesFollowsTheNewestTransaction(t *testing.T) {
	all := loose(1, windowMin, 8)
	simulate(t, func(ctx context.Context) {
		j := newJudging()
		pauses := func(want ...time.Duration) {
			for _, pause := range want {
				require.Empty(t, j.block(ctx, t, pause-1), pause)
				require.NotEmpty(t, j.block(ctx, t, 1), pause)
			}
		}
		j.reply(ctx, t, all[:2]...)
		require.Equal(t, []int{1, 2}, j.block(ctx, t, 0))
		pauses(time.Second/32, time.Second/32, 40*ms, 80*ms)

		j.reply(ctx, t, all[0])
		require.Equal(t, []int{1, 2}, j.block(ctx, t, time.Second), "what is sent again keeps its place")
		pauses(time.Second / 32)

		j.reply(ctx, t, all...)
		j.block(ctx, t, time.Second)
		pauses(time.Second)
	})
}

func TestRefusalIsKeptFor70Seconds(t *testing.T) {
	all := loose(1, 2, 8)
	simulate(t, func(ctx context.Context) {
		j := newJudging()
		j.reply(ctx, t, all[0])
		require.NoError(t, env.Sleep(ctx, 1))
		j.reply(ctx, t, all[1])
		require.Equal(t, []int{2}, j.block(ctx, t, 70*time.Second))
	})
}

func TestQueueHoldsCopiesWithinItsLimits(t *testing.T) {
	var q retryQueue
	now := time.Unix(1, 0)
	keep := func(raws ...[]byte) {
		for _, raw := range raws {
			q.keep(now, 0, chain.HashOf(raw), raw)
		}
	}
	keep(loose(1, 257, 8)...)
	require.Len(t, q.txs, 256)

	now = now.Add(time.Hour)
	large := transaction(1000, 0, 256<<10)
	keep(large, []byte{1})
	clear(large)
	require.Len(t, q.txs, 1)
	require.Equal(t, 1000, numberOf(q.txs[0].raw), "the expired ones have made room")
}

func TestSessionThatRetriesEndsWithItsOwnError(t *testing.T) {
	orphan := transaction(2, 1, 8)
	simulate(t, func(ctx context.Context) {
		r, err := pulling(ctx, client(newFollower().config()), sleeping(time.Second), dictate(announce(orphan), bring(orphan), announce()))
		require.NoError(t, err)
		require.IsType(t, &p2p.Violation{}, r.ended[0])
	})
}
