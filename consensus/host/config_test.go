package host

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
)

func TestDocumentedDefaults(t *testing.T) {
	var c Config
	require.NoError(t, c.validate())
	require.Equal(t, consensus.Pacemaker{First: time.Second, Step: time.Second / 2}, c.Pace)
	require.Equal(t, Limits{BodyBytes: 1 << 20, FactBytes: 64 << 10, Rounds: 16, Heights: 2, EarlyBytes: 2 << 20, QueueBytes: 4 << 20}, c.Limits)
	require.Equal(t, []int{1000, 10_000, 28 << 20}, []int{c.SnapshotEvery, c.Keep, BodyBytesMax})
}
