package assure

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
)

func TestSimulateCountsFaultsAndNamesTheSeed(t *testing.T) {
	runs := Simulations{
		"a": func(seed uint64) *sim.Report {
			return sim.Run(seed, func(ctx context.Context) error { _ = env.Fault(ctx, "fault"); return nil }, sim.Fail("fault", io.EOF, 1))
		},
		"b": func(seed uint64) *sim.Report {
			return sim.Run(seed, func(context.Context) error { return map[uint64]error{2: io.EOF}[seed] })
		},
	}
	var out strings.Builder
	require.NoError(t, simulate(t.Context(), &out, runs, host.CheckOptions{Seeds: 2}))
	require.Equal(t, "  a                         fault 2\n  b\n", out.String())
	err := simulate(t.Context(), &out, runs, host.CheckOptions{Seeds: 3})
	require.ErrorIs(t, err, io.EOF)
	require.ErrorContains(t, err, "b: seed 2")
}

func TestShardsPartitionTheSeeds(t *testing.T) {
	for _, shards := range []int{1, 3, 9} {
		seeds, checked := map[string][]uint64{}, []int(nil)
		for shard := range shards {
			s := Suite{Protocol: host.Family[int]{}, MoreNetworks: Simulations{},
				Rules: func(context.Context, io.Writer, host.CheckOptions) error {
					checked = append(checked, shard)
					return nil
				}}
			for name := range s.Networks() {
				var own []uint64 // some seeds run twice, to check determinism
				s.MoreNetworks[name] = func(seed uint64) *sim.Report {
					if !slices.Contains(own, seed) {
						own, seeds[name] = append(own, seed), append(seeds[name], seed)
					}
					return &sim.Report{}
				}
			}
			require.NoError(t, s.Check(t.Context(), io.Discard, host.CheckOptions{Seeds: 7, Shard: shard, Shards: shards}))
		}
		require.Equal(t, []int{0}, checked)
		require.NotEmpty(t, seeds)
		for _, ran := range seeds {
			require.ElementsMatch(t, []uint64{0, 1, 2, 3, 4, 5, 6}, ran)
		}
	}
}
