package host

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/internal/wire"
)

func TestSlowBlockCountsInFullForItsHeightOnly(t *testing.T) {
	p, members := newPacemaker(consensus.Pacemaker{First: time.Second}), unevenRotation(t).Set()
	e := Epoch{Pace: p.pace, delays: &p.delays}
	p.advance(4, members, 1)
	p.observeWork(5, time.Hour, false)
	require.Equal(t, time.Second, e.Timeout(0), "a faulty proposer may have made it slow")
	p.observeWork(4, time.Hour, true)
	require.Equal(t, time.Second, e.Timeout(0), "it is decided")

	p.observeWork(5, time.Hour, true)
	require.Equal(t, 3*time.Hour+time.Second, e.Timeout(0))
	require.Equal(t, 4*time.Second, p.sampleLimit(), "lasting samples stay capped")
	p.observeWork(5, time.Millisecond, false)
	require.Equal(t, time.Second, e.Timeout(0), "the application was only stuck")

	p.observeWork(6, time.Hour, true)
	p.advance(5, members, 1)
	require.Equal(t, 2*time.Hour, e.ProposalDelay())
	p.advance(6, members, 1)
	require.Equal(t, time.Second, e.Timeout(0))
	require.Zero(t, e.ProposalDelay())
}

func TestRepetitionsOfASlowBlockAddUpToALimit(t *testing.T) {
	p, members := newPacemaker(consensus.Pacemaker{First: time.Second}), unevenRotation(t).Set()
	e := Epoch{Pace: p.pace, delays: &p.delays}
	watch := stopwatch{pacemaker: p}
	repeat := func(height uint64) {
		b := &bodies.Body{Body: wire.Body{Height: height}}
		watch.round++
		for range 5 {
			watch.timeWork(b, time.Minute, true)
		}
		require.Equal(t, 3*time.Minute+time.Second, e.Timeout(0), "no round has failed since the first")
		for _, want := range []time.Duration{3, 6, 9, 9} {
			watch.round++
			watch.timeWork(b, time.Minute, true)
			watch.timeWork(b, time.Hour, false) // a faulty proposer may have made it slow
			require.Equal(t, want*time.Minute+time.Second, e.Timeout(0))
		}
	}
	p.advance(4, members, 1)
	repeat(5)
	require.Equal(t, 2*time.Minute, e.ProposalDelay())
	require.Equal(t, 3*time.Minute, p.extension(), "of the timers for lost facts and for requests")
	e.Pace.Max = 5 * time.Minute
	require.Equal(t, 5*time.Minute, e.Timeout(0))
	e.Pace.Max = 0

	p.observeWork(5, time.Millisecond, false)
	require.Equal(t, time.Second, e.Timeout(0), "a quick block ends it")
	repeat(5)
	repeat(6) // in a pipeline, before height 5 is applied
	p.advance(6, members, 1)
	require.Equal(t, time.Second, e.Timeout(0))
}

func TestRepetitionsOfASlowBlockDoNotLengthenALottery(t *testing.T) {
	p := newPacemaker(consensus.Pacemaker{First: time.Second})
	p.advance(4, unevenRotation(t).Set(), 1)
	watch := stopwatch{pacemaker: p, byLot: true}
	for range 5 {
		watch.round++
		watch.timeWork(&bodies.Body{Body: wire.Body{Height: 5}}, time.Minute, true)
	}
	require.Equal(t, 3*time.Minute, p.roundExtension())
}

func TestRepetitionsOfASlowBlockDoNotLast(t *testing.T) {
	for name, work := range map[string]func(*stopwatch, *bodies.Body, time.Duration, time.Duration){
		"built":     (*stopwatch).built,
		"validated": (*stopwatch).validated,
	} {
		t.Run(name, func(t *testing.T) {
			p, members := newPacemaker(consensus.Pacemaker{First: time.Second}), unevenRotation(t).Set()
			e := Epoch{Pace: p.pace, delays: &p.delays}
			watch := stopwatch{pacemaker: p, round: quickRounds}
			watch.see(&gate.Fact{Signed: gate.Signed{Bodies: []chain.Hash{{1}}}}, time.Time{})
			p.advance(4, members, 1)
			// One block for each height counts, so a chain whose blocks stay slow still adapts.
			for _, want := range []time.Duration{8, 64, 120} {
				b := &bodies.Body{Body: wire.Body{Height: p.height + 1}, Hash: chain.Hash{1}}
				for range 5 {
					work(&watch, b, 2*time.Minute, 2*time.Minute)
				}
				p.advance(b.Height, members, 1)
				require.Equal(t, want*time.Second, e.Timeout(0))
			}
		})
	}
}

func TestShortMaxIsExplained(t *testing.T) {
	p, members := newPacemaker(consensus.Pacemaker{First: time.Second, Max: 2 * time.Second}), unevenRotation(t).Set()
	p.advance(4, members, 1)
	p.observeBuild(time.Second)
	require.Empty(t, p.explainMax())
	p.observeBuild(3 * time.Second) // too quick for a slow block
	require.Contains(t, p.explainMax(), "limits a round to 2s, but blocks call for 6s")
	p.pace.Max = 0
	require.Empty(t, p.explainMax())
}

func TestPauseOfTheProcessIsNoWork(t *testing.T) {
	task, now := newAppTask("test"), time.Unix(1, 0)
	task.look(now)
	task.start("work", nil)
	for _, gap := range []time.Duration{lookEvery, lookEvery, time.Hour, -time.Hour, lookEvery} {
		now = now.Add(gap)
		task.look(now)
	}
	require.Equal(t, 5*lookEvery, task.worked)
}

func TestSamplesAreCappedAndExpire(t *testing.T) {
	p, members := newPacemaker(consensus.Pacemaker{First: time.Second, Step: time.Second}), unevenRotation(t).Set()
	e := Epoch{Pace: p.pace, delays: &p.delays}
	p.advance(0, members, 1)
	for _, want := range []time.Duration{8, 64, 120, 120} {
		p.observe(0, transferPhase, time.Hour)
		require.Equal(t, want*time.Second, e.Timeout(0))
	}
	require.Equal(t, 122*time.Second, e.Timeout(2))
	e.Pace.Max = time.Minute
	p.advance(sampleHeights, members, 1)
	require.Equal(t, time.Minute, e.Timeout(0))
	p.advance(2*sampleHeights, members, 1)
	require.Equal(t, time.Second, e.Timeout(0))

	p.observeBuild(3 * time.Second)
	p.advance(3*sampleHeights, members, 1)
	require.Equal(t, 6*time.Second, e.Timeout(0))
	p.advance(4*sampleHeights, members, 1)
	require.Equal(t, time.Second, e.Timeout(0))
}
