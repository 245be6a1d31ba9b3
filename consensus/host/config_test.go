package host

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/store"
)

func TestDocumentedDefaults(t *testing.T) {
	var c Config
	require.NoError(t, c.validate())
	require.Equal(t, consensus.Pacemaker{First: time.Second, Step: time.Second / 2}, c.Pace)
	require.Equal(t, Limits{BodyBytes: 1 << 20, FactBytes: 64 << 10, Rounds: 16, Heights: 2, EarlyBytes: 2 << 20, QueueBytes: 4 << 20}, c.Limits)
	require.Equal(t, time.Second, c.Empty)
	require.Equal(t, []int{1000, 10_000, 28 << 20}, []int{c.SnapshotEvery, c.Keep, BodyBytesMax})
}

func TestDecisionsArePrunedByDefaultOnlyIfSnapshotsReplaceThem(t *testing.T) {
	type plain struct{ consensus.App }
	type streaming struct {
		consensus.App
		Snapshotter
	}
	keep := func(app consensus.App, keep int) int {
		c := Config{App: app, Keep: keep, Store: store.NewMemory(), Verify: func([]consensus.Claim) []int { return nil }}
		require.NoError(t, validateConfig(&c, trustingFamily(t)))
		return c.Keep
	}
	require.Equal(t, math.MaxInt, keep(plain{}, 0))
	require.Equal(t, 5000, keep(plain{}, 5000))
	require.Equal(t, 10_000, keep(streaming{}, 0))
}
