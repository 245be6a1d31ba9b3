package up

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/stm"
)

const longestPause = home.Duration(20 * time.Second)

// quietOptions simulate a network with the longest empty interval, which is 100 slots.
func quietOptions(protocol string) Options {
	o := given(Options{Nodes: 4, Slot: 200 * time.Millisecond, Transport: "tcp", Simulate: true, Runs: 1})
	o.Consensus = protocol
	o.EmptyInterval = longestPause
	return o
}

// The verdict also requires that all nodes are ready.
func TestAnEmptyIntervalIsNoStall(t *testing.T) {
	a := cointest.App()
	for _, entry := range a.Protocols {
		if entry.Traits.Forks || entry.Name != "tendermint" && !long.On() {
			continue
		}
		t.Run(entry.Name, func(t *testing.T) {
			o := quietOptions(entry.Name)
			o.Until = 8
			o.Partition = entry.Tolerates(o.Nodes) > 0
			var height uint64
			o.plant.running = func(ctx context.Context, n *network) (err error) {
				if err = env.Sleep(ctx, 30*time.Second); err == nil {
					height, err = stm.Query(ctx, n.highest)
				}
				return err
			}
			require.NoError(t, Run(t.Context(), a, o, io.Discard, io.Discard))
			require.LessOrEqual(t, height, uint64(6), "it makes no block in each slot")
		})
	}
}

func TestAScenarioWaitsForEmptyBlocks(t *testing.T) {
	path := filepath.Join(t.TempDir(), "scenario.yaml")
	require.NoError(t, os.WriteFile(path, []byte("steps:\n  - expect: {blocks: 15}\n"), 0o600))
	scenario, err := cluster.ReadScenario(path, nil)
	require.NoError(t, err)
	o := quietOptions("tendermint")
	o.Nodes = 1
	o.Scenario = scenario
	require.NoError(t, Run(t.Context(), cointest.App(), o, io.Discard, io.Discard))
}

func TestLimitsCoverTheEmptyIntervalOfAnyFolder(t *testing.T) {
	a, dir := cointest.App(), filepath.Join(t.TempDir(), "net")
	o := quietOptions("tendermint")
	o.Simulate = false
	_, err := openHome(t.Context(), a, o, dir, time.Now())
	require.NoError(t, err)

	o.EmptyInterval = 0
	r := &run{app: a, options: o}
	require.NoError(t, r.open(t.Context(), dir))
	require.Equal(t, 4*time.Minute, r.options.limits.stall)
	require.Equal(t, 30*time.Second, r.stallAfter)

	o.Explicit = func(name string) bool { return name == "empty-interval" }
	r = &run{app: a, options: o}
	require.NoError(t, r.open(t.Context(), dir))
	require.Equal(t, 20*time.Second, r.options.limits.stall, "a flag of 0 overrides the folders")
}
