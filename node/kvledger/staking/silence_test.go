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
			f.runBlocks(12, 0, 1, 2)
			f.Advance(time.Duration(pause) * time.Second)
			f.runBlocks(20, 0, 1, 2)
			f.runBlocks(2, 3)
			require.Equal(t, weights{1, 1, 1, 1}, f.weights(), "period %d, pause %d", period, pause)
		}
	}
}

func TestSilenceMustOutlastTheHeartbeat(t *testing.T) {
	f := withHeartbeats(t)
	f.Silence = f.app.Heartbeat
	require.ErrorContains(t, f.do(owner, f.Begin), "half of Params.Silence")
}

// watchedEverySecond returns a chain that may jail in each block.
func watchedEverySecond(t *testing.T, silence int64) *fixture {
	p := usualTerms()
	p.Period = 1
	p.Silence = silence
	return newFixture(t, p, 1000, func(a *kvledger.App[struct{}]) { a.Heartbeat = 16 })
}

// runBlocks adds blocks, one second apart, while only some validators' nodes run.
func (f *fixture) runBlocks(blocks int, running ...int) {
	for range blocks {
		for _, i := range running {
			f.Heartbeat(kvledgertest.Key(i))
		}
		f.Advance(time.Second)
	}
}

// Block 64 judges the silence up to block 32. A Silence of 32 is also the least that the heartbeat allows.
func TestValidatorIsJailedAfterExactlySilence(t *testing.T) {
	for silence, want := range map[int64]uint64{32: 0, 33: 1} {
		f := watchedEverySecond(t, silence)
		f.runBlocks(63, 0, 1, 2)
		require.Equal(t, weights{1, 1, 1, 1}, f.weights())
		f.runBlocks(1, 0, 1, 2)
		require.Equal(t, weights{1, 1, 1, want}, f.weights())
	}
}

func TestJailingResumesExactlySilenceAfterAnOutage(t *testing.T) {
	f := watchedEverySecond(t, 32)
	f.runBlocks(64, 0, 1)
	f.runBlocks(1, 0, 1, 2) // the last block of the outage, since Begin precedes its heartbeats
	f.runBlocks(31, 0, 1, 2)
	require.Equal(t, weights{1, 1, 1, 1}, f.weights())
	f.runBlocks(1, 0, 1, 2)
	require.Equal(t, weights{1, 1, 1, 0}, f.weights())
}
