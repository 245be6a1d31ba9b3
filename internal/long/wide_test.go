package long_test

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
)

func TestWide(t *testing.T) {
	before := flag.Lookup("long").Value.String()
	defer func() { require.NoError(t, flag.Set("long", before)) }()

	for _, c := range []struct {
		variable, long string
		wide           bool
		size           int
	}{
		{"", "false", false, 1},
		{"0", "false", false, 1},
		{"1", "false", true, 2},
		{"gate", "false", true, 2},
		{"", "true", true, 3},
	} {
		t.Setenv("SYNOD_WIDE", c.variable)
		require.NoError(t, flag.Set("long", c.long))
		require.Equal(t, c.wide, long.Wide(), c)
		require.True(t, long.Runs("raft", "tendermint", "raft"), c)
		require.Equal(t, c.wide, long.Runs("zab", "tendermint", "raft"), c)
		require.Equal(t, c.size, long.N(long.Width(1, 2), 3), c)

		ran := false
		t.Run("skip", func(t *testing.T) {
			long.SkipUnlessWide(t)
			ran = true
		})
		require.Equal(t, c.wide, ran, c)
	}
}

func TestWideRefusesOtherValues(t *testing.T) {
	t.Setenv("SYNOD_WIDE", "yes")
	require.PanicsWithValue(t, `long: SYNOD_WIDE is "yes" instead of 0, 1 or gate`, func() { long.Wide() })
}

func TestGateLeavesSlowTestsQuick(t *testing.T) {
	if long.On() {
		t.Skip("-long widens every test")
	}
	for variable, wide := range map[string]bool{"0": false, "gate": false, "1": true} {
		t.Setenv("SYNOD_WIDE", variable)
		require.Equal(t, wide, long.Slow.Runs("zab", "raft"), variable)
		require.Equal(t, wide, long.Slow.Width(1, 2) == 2, variable)

		ran := false
		t.Run("skip", func(t *testing.T) {
			long.Slow.SkipUnlessWide(t)
			ran = true
		})
		require.Equal(t, wide, ran, variable)
	}
}
