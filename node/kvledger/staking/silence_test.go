package staking_test

import (
	"testing"
	"time"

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

// live lets periods of 64 blocks pass in which only some validators' nodes run.
func (f *fixture) live(periods int, running ...int) {
	for range periods {
		for _, i := range running {
			f.Heartbeat(kvledgertest.Key(i))
		}
		for range 63 {
			f.Advance(time.Second)
		}
		f.Advance(time.Duration(f.Period-63) * time.Second)
		f.roots = append(f.roots, f.State().Root().String()...)
	}
}

func TestSilentValidatorIsJailedWithoutLoss(t *testing.T) { jailSilentValidator(t) }

func jailSilentValidator(t *testing.T) *fixture {
	f := withHeartbeats(t)
	f.live(3, 0, 1, 2)
	require.Equal(t, weights{1, 1, 1, 1}, f.weights())
	f.live(3, 0, 1, 2)
	require.Equal(t, weights{1, 1, 1, 0}, f.weights())
	require.EqualValues(t, 104, f.validator(3).Bonded.Tokens)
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

// Validator 3 answers some blocks later than the others.
func TestPauseJailsNobody(t *testing.T) {
	for _, period := range []int64{1, 300} {
		for _, pause := range []int{20, 30, 45, 275} {
			p := usualTerms()
			p.Period = period
			p.Silence = 40
			f := newFixture(t, p, 0, func(a *kvledger.App[struct{}]) { a.Heartbeat = 10 })
			run := func(blocks int, running ...int) {
				for range blocks {
					for _, i := range running {
						f.Heartbeat(kvledgertest.Key(i))
					}
					f.Advance(time.Second)
				}
			}
			run(12, 0, 1, 2)
			f.Advance(time.Duration(pause) * time.Second)
			run(20, 0, 1, 2)
			run(2, 3)
			require.Equal(t, weights{1, 1, 1, 1}, f.weights(), "period %d, pause %d", period, pause)
		}
	}
}

func TestSilenceMustOutlastTheHeartbeat(t *testing.T) {
	f := withHeartbeats(t)
	f.Silence = f.app.Heartbeat
	require.ErrorContains(t, f.do(owner, f.Begin), "half of Params.Silence")
}
