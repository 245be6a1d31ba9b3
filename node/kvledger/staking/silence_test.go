package staking_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

func withHeartbeats(t *testing.T) *fixture {
	p := usualTerms()
	p.Reward = 4
	p.Silence = 4 * p.Period
	return newFixture(t, p, 0, func(a *kvledger.App[struct{}]) { a.Heartbeat = p.Period })
}

// live lets periods pass in which only some validators' nodes run.
func (f *fixture) live(periods int, running ...int) {
	for range periods {
		for _, i := range running {
			f.Heartbeat(kvledgertest.Key(i))
		}
		f.endPeriods(1)
	}
}

func TestSilentValidatorIsJailedWithoutLoss(t *testing.T) { jailSilentValidator(t) }

func jailSilentValidator(t *testing.T) *fixture {
	f := withHeartbeats(t)
	f.live(3, 0, 1, 2)
	require.Equal(t, weights{1, 1, 1, 1}, f.weights())
	f.live(3, 0, 1, 2)
	require.Equal(t, weights{1, 1, 1, 0}, f.weights())
	require.EqualValues(t, 103, f.validator(3).Bonded.Tokens)
	require.NoError(t, f.unjail(owner, 3))
	f.live(8, 0, 1, 2, 3)
	require.Equal(t, weights{1, 1, 1, 1}, f.weights())
	return f
}

func TestOutageJailsNobody(t *testing.T) {
	f := withHeartbeats(t)
	f.live(10, 0, 1)
	f.live(4, 0, 1, 2)
	require.Equal(t, weights{1, 1, 1, 1}, f.weights(), "the last node has time to return")
	f.live(1, 0, 1, 2)
	require.Equal(t, weights{1, 1, 1, 0}, f.weights())
	f.live(10, 0, 1)
	require.Equal(t, weights{1, 1, 1, 0}, f.weights(), "exactly a third")
}
