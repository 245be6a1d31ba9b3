//go:build wide

package growth

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// costs are counts by name.
type costs map[string]int

// factors say how many times as large each cost may be at ten times the size.
type factors map[string]float64

func TestCostsStayLevel(t *testing.T) {
	age := factors{joinTime: 2, restartReads: 1.5, catchUpReads: 1.5, lightRequests: float64(long.N(2, 3))}
	memory := factors{loadHeap: 1.5, restartHeap: 1.5, catchUpHeap: 1.5}
	for _, row := range []struct {
		name    string
		small   int
		measure func(t *testing.T, size int) costs
		allowed factors
	}{
		{"age/tendermint", long.N(40, 90), agedChain("tendermint"), age},
		{"age/jolteon", 40, agedChain("jolteon"), age},
		{"age/mysticeti", 40, agedChain("mysticeti"), age},
		{"validators/tendermint", 3, sparseValidators("tendermint"), factors{voteBytes: 1.5, voteMessages: 1.5, versionBytes: 2.5}},
		{"validators/jolteon", 3, sparseValidators("jolteon"), factors{voteBytes: 1.5, voteMessages: 1.5}},
		{"validators/routes", 2, idleMesh, factors{routeBytes: 10, routeStartBytes: 10}}, // each lists ten times as many neighbours
		{"state/cache", 5, rereadAfterWrites, factors{cacheMisses: 2}},
		{"state/export", 2000, rereadAfterExport, factors{pageReads: 2}},
		{"state/sync", 30, slowState(1), factors{statePasses: 1, joinTime: 11}},
		// With 20 s, a join would take just the first peer's turn of a minute, and chance would decide whether it fits.
		{"state/sync from three", 30, slowState(3), factors{statePasses: 2, joinTime: 12}},
		{"backlog/tendermint", 300, backlog("tendermint", false), factors{blockChecks: 1.5}},
		{"backlog/jolteon", 300, backlog("jolteon", false), factors{blockChecks: 1.5}},
		{"backlog/mysticeti", 300, backlog("mysticeti", false), factors{blockChecks: 1.5}},
		{"backlog/heavy/tendermint", 300, backlog("tendermint", true), factors{blockChecks: 1.5}},
		{"backlog/heavy/mysticeti", 300, backlog("mysticeti", true), factors{blockChecks: 2}},
		{"backlog/heavy/bullshark", 300, backlog("bullshark", true), factors{blockChecks: 2}},
		{"memory/chain/tendermint", 6, chainMemory("tendermint"), memory},
		{"memory/service/raft", 8, serviceMemory("raft"), memory},
		{"memory/service/tendermint", 8, serviceMemory("tendermint"), memory},
	} {
		if !long.Slow.Runs(row.name, "age/tendermint", "age/mysticeti", "state/cache", "state/export", "state/sync", "backlog/heavy/mysticeti") {
			continue
		}
		t.Run(row.name, func(t *testing.T) {
			small := row.measure(t, row.small)
			large := row.measure(t, 10*row.small)
			t.Log(small, large)
			for name, factor := range row.allowed {
				require.Positive(t, small[name], name)
				if float64(large[name]) > factor*float64(small[name]) {
					t.Errorf("%s: %d at size %d and %d at ten times that, want at most %v times as much", name, small[name], row.small, large[name], factor)
				}
			}
		})
	}
}
