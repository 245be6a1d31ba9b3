package staking_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

func (f *fixture) retire(sender, validator int) error {
	return f.do(sender, func(c *kvledger.Context) error { return f.Retire(c, keys[validator]) })
}

func TestRetiredValidatorEarnsNothingAndCanReturn(t *testing.T) {
	p := usualTerms()
	p.Reward = 90
	f := newFixture(t, p, 1000)
	require.NoError(t, f.bond(alice, 3, 500))
	f.endPeriods(1)
	require.Equal(t, weights{1, 1, 1, 6}, f.weights())

	require.ErrorContains(t, f.retire(alice, 3), "only the owner")
	require.ErrorContains(t, f.retire(owner, 4), "not registered")
	require.NoError(t, f.retire(owner, 3))
	require.Equal(t, weights{1, 1, 1}, f.weights(), "the delegator's weight goes too")
	require.ErrorContains(t, f.retire(owner, 3), "retired or jailed already")

	retired, running := f.validator(3).Bonded, f.validator(0).Bonded
	f.endPeriods(1)
	require.Equal(t, weights{1, 1, 1}, f.weights())
	require.Equal(t, retired, f.validator(3).Bonded)
	require.Equal(t, running.Tokens+p.Reward/3, f.validator(0).Bonded.Tokens, "the others divide the whole reward")

	require.NoError(t, f.unbond(alice, 3, 500))
	require.ErrorContains(t, f.withdraw(alice, 3), "due in")
	f.endPeriods(3)
	require.NoError(t, f.withdraw(alice, 3))
	require.Equal(t, 500+retired.Value(500), f.balance(alice))

	require.NoError(t, f.unjail(owner, 3))
	f.endPeriods(1)
	require.EqualValues(t, 1, f.weights()[3])
}

func TestRetiringEscapesNoSlash(t *testing.T) {
	f := newFixture(t, usualTerms(), 0)
	require.NoError(t, f.retire(owner, 3))
	require.NoError(t, f.punish(3))
	require.EqualValues(t, 90, f.validator(3).Bonded.Tokens)
	require.ErrorContains(t, f.unjail(owner, 3), "was punished")
}

func TestLastValidatorNeedsASuccessor(t *testing.T) {
	f := newFixture(t, usualTerms(), 1000)
	require.NoError(t, f.retire(owner, 3))
	require.NoError(t, f.retire(owner, 2))
	require.NoError(t, f.unbond(owner, 1, 1)) // it has its seat, but too little for the next election
	require.ErrorContains(t, f.retire(owner, 0), "until another one is eligible")
	require.NoError(t, f.retire(owner, 1))
	require.ErrorContains(t, f.retire(owner, 0), "until another one is eligible")

	require.NoError(t, f.register(alice, 4, f.consent(4, alice), 0))
	require.NoError(t, f.bond(alice, 4, 200))
	require.NoError(t, f.retire(owner, 0))
	require.Equal(t, weights{1}, f.weights(), "until the election")
	f.endPeriods(1)
	require.Equal(t, weights{4: 2}, f.weights())
}

func TestRetiringLeavesAQuorum(t *testing.T) {
	// overdue returns a chain on which the other validators are silent, but not yet for Silence.
	overdue := func(running ...int) *fixture {
		f := withHeartbeats(t)
		f.Advance(time.Duration(2*f.app.Heartbeat) * time.Second)
		for _, i := range running {
			f.Heartbeat(kvledgertest.Key(i))
		}
		f.Advance(time.Second)
		return f
	}
	f := overdue(0, 1, 2)
	require.ErrorContains(t, f.retire(owner, 2), "weight 1 of the other 3 sends no heartbeats")
	f.live(4, 0, 1, 2)
	require.Equal(t, weights{1, 1, 1}, f.weights())
	require.NoError(t, f.retire(owner, 2))

	require.NoError(t, overdue(0, 1, 2).retire(owner, 3), "the silent one itself")
	require.NoError(t, overdue(0, 1).retire(owner, 1), "in an outage nobody is jailed, so waiting would not help")
}

func TestRetiringAtTheEdgesOfAQuorum(t *testing.T) {
	// retireAfter lets validator 0 retire, so many seconds after the only heartbeat of validator 3.
	retireAfter := func(f *fixture, seconds int) error {
		f.runBlocks(seconds-1, 0, 1, 2)
		return f.retire(owner, 0)
	}
	const twoHeartbeats = 32
	require.NoError(t, retireAfter(watchedEverySecond(t, 100), twoHeartbeats-1))
	require.ErrorContains(t, retireAfter(watchedEverySecond(t, 100), twoHeartbeats), "sends no heartbeats")

	f := watchedEverySecond(t, 100)
	require.NoError(t, f.jail(1))
	require.NoError(t, retireAfter(f, twoHeartbeats), "validator 3 has exactly a third already")

	f = withHeartbeats(t)
	require.NoError(t, cmp.Or(f.jail(1), f.jail(2), f.jail(3), f.unjail(owner, 3)))
	require.NoError(t, f.retire(owner, 0), "it has the only seat, so nobody else is overdue")
}

func TestNobodyIsOverdueWithoutSilence(t *testing.T) {
	f := newFixture(t, usualTerms(), 1000)
	require.NoError(t, f.bond(alice, 0, 1000))
	f.endPeriods(1)
	require.Equal(t, weights{11, 1, 1, 1}, f.weights())
	require.NoError(t, f.retire(owner, 0))
}

func TestRules2RefuseRetiringAfterAPause(t *testing.T) {
	// paused returns a chain that has made no block for two heartbeats, after a block with those of the running.
	paused := func(running ...int) *fixture {
		p := usualTerms()
		p.Silence = 4 * p.Period
		f := newFixture(t, p, 0, func(a *kvledger.App[struct{}]) {
			a.Rules = 2
			a.Heartbeat = p.Period
		})
		f.Advance(time.Duration(2*f.app.Heartbeat) * time.Second)
		require.Equal(t, weights{1, 1, 1, 1}, f.weights())
		refusal := f.retire(owner, 2)
		require.ErrorContains(t, refusal, "weight 3 of the other 3 has no recent heartbeat")
		require.ErrorContains(t, refusal, "repeat at once")
		const largestWeights, receiptBytes = 2 * 20, 256
		require.LessOrEqual(t, len(refusal.Error())+largestWeights, receiptBytes, "a receipt would cut the advice")
		for _, i := range running {
			f.Heartbeat(kvledgertest.Key(i))
		}
		return f
	}
	require.NoError(t, paused(0, 1, 2, 3).retire(owner, 2), "a quiet chain")
	require.ErrorContains(t, paused(0, 1, 2).retire(owner, 2), "weight 1 of the other 3")
	require.NoError(t, paused(0, 1, 2).retire(owner, 3), "the silent one itself")
}
