package assure_test

import (
	"context"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
)

func TestMemoryIsFlat(t *testing.T) {
	for name, p := range map[string]host.Protocol{"raft": raft.Protocol(), "jolteon": jolteon.Protocol()} {
		if !long.Runs(name, "raft") {
			continue
		}
		t.Run(name, func(t *testing.T) {
			heights := map[string]int{"raft": 400_000, "jolteon": 100_000}[name] // Raft's heap levels off later
			seconds := map[string]int{"raft": 300, "jolteon": 100}[name]         // enough for PreVotes to pile up for absent members
			usage, err := assure.Cluster{Protocol: p, Members: 4}.CheckMemory(assure.MemoryCheck{Heights: long.N(100, heights), Outage: long.N(seconds, 10_000)})
			t.Log(usage)
			require.NoError(t, err)
		})
	}
}

// The memory of each node rises for ten seconds and falls back. Steps of 10.5 seconds see it only rise.
func TestMemoryCheckPassesACycle(t *testing.T) {
	const cycle, outage = 10 * time.Second, 168
	var held []byte
	var began time.Time
	usage, err := assure.Cluster{Protocol: jolteon.Protocol(), Members: 2}.CheckMemory(assure.MemoryCheck{
		Outage: outage,
		Each: func(ctx context.Context, _ *assure.Network) error {
			if began.IsZero() {
				began = env.Now(ctx)
			}
			held = make([]byte, env.Since(ctx, began)%cycle/(10*time.Microsecond))
			return nil
		},
	})
	runtime.KeepAlive(held)
	require.NoError(t, err)
	require.Len(t, usage.Outage, 16)
	require.True(t, slices.IsSorted(usage.Outage), "%v", usage.Outage)
}

func TestMemoryCheckFindsLeaks(t *testing.T) {
	long.SkipUnlessWide(t)
	for want, m := range map[string]assure.MemoryCheck{
		"second half of 16 heights":                   {Heights: 16},
		"second half of 200 seconds without a quorum": {Outage: 200},
		"limit is 100000":                             {Outage: 200, OutageBytes: 100_000},
	} {
		_, err := assure.Cluster{Protocol: jolteon.Protocol(), Members: 2, Configure: func(_ int, c *host.Config) {
			var leaked [][]byte
			c.Events = func(context.Context, host.Event) { leaked = append(leaked, make([]byte, 16<<10)) }
		}}.CheckMemory(m)
		require.ErrorIs(t, err, assure.ErrMemory)
		require.ErrorContains(t, err, want)
	}
	_, err := assure.Cluster{Protocol: jolteon.Protocol(), Members: 2}.CheckMemory(assure.MemoryCheck{})
	require.ErrorIs(t, err, assure.ErrSpec)
}
