package host

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
)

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
