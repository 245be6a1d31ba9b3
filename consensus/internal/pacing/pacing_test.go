package pacing

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
)

func TestOnlyAZeroTimeoutIsReplaced(t *testing.T) {
	late := consensus.Pacemaker{Step: time.Second}
	require.Equal(t, time.Second, Interval(late, 0))
	require.Equal(t, 3*time.Second, Interval(late, 3))
	require.Equal(t, time.Millisecond, Interval(consensus.Pacemaker{First: time.Millisecond, Step: time.Second}, 0))
}
