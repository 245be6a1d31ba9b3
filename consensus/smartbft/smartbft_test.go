package smartbft

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/internal/pbft"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// outcome returns what a new leader of four does with view data. Each word is one member's in-flight
// proposal: "+" marks it as prepared, and "'" as of the second view. "-" is none, and "old" one of
// the height before, of which view data say nothing here.
func outcome(viewData string) string {
	data := pbft.Reports{Thresholds: pbft.Thresholds{Quorum: 3, Witness: 2}}
	for word := range strings.FieldsSeq(viewData) {
		d, v := pbft.Report{Weight: 1}, pbft.Vote{Timestamp: uint64(1 + strings.Count(word, "'")), Value: pbft.Value{Body: chain.Hash{word[0]}}}
		if word != "-" && word != "old" {
			d.Prepared = []pbft.Vote{v}
		}
		if strings.Contains(word, "+") {
			d.Committed = v
		}
		data.All = append(data.All, d)
	}
	if bound := data.Bound(policy{}); len(bound) > 0 {
		return string(bound[0].Body[:1])
	}
	if (policy{}).Unbound(data) {
		return "new"
	}
	return "wait"
}

func TestCheckInFlight(t *testing.T) {
	for _, row := range [][2]string{
		// TestCheckInFlightNoProposal in SmartBFT v1.0.1, internal/bft/viewchanger_test.go.
		{"- - - -", "new"}, {"old old old old", "new"}, {"x - - -", "new"},
		{"x old old old", "new"}, {"old old x -", "new"}, {"old - x x", "new"},
		// TestCheckInFlightWithProposal.
		{"x+ x+ x+ x+", "x"}, {"- x+ x+ x+", "x"}, {"old x+ x+ x+", "x"}, {"y+ x+ x+ x+", "x"}, {"y x x x+", "x"},
		{"x x x x", "new"}, {"x+ x+ y+ y+", "wait"}, {"- - x+ -", "new"}, {"- z+ x+ y'+", "wait"},
		// Too few, and those for which the original waits for the fourth member.
		{"- -", "wait"}, {"x+ x+", "wait"}, {"x+ x y", "x"}, {"x+ y'+ y'", "y"},
	} {
		require.Equal(t, row[1], outcome(row[0]), row[0])
	}
}
