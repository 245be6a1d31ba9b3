package bullshark

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/dagtest"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

func TestEachQuorumIsOverTwoThirdsOfTheWeight(t *testing.T) {
	f := family()
	deliver := func(r *dagtest.Replica, h dag.Signed, voters []rule.Peer) {
		r.Receive(h)
		for _, vote := range ruletest.Votes("vote", voters, position{h.Slot, h.Author}, dag.RefOf(h).Digest) {
			r.Receive(vote)
		}
	}

	probes := dagtest.Thresholds(t, f, func(r *dagtest.Replica, h dag.Signed) { deliver(r, h, []rule.Peer{0, 1, 2, 3, 4}) })
	probes["Certificate"] = func(s ruletest.Split) bool {
		r, h := dagtest.Start(t, f, s.Epoch(ruletest.Observer)), dagtest.Header(1, 'a', nil)
		deliver(r, h, s.Voters)
		return slices.Contains(r.Fired, "Certificate "+dag.RefOf(h).String())
	}
	probes["giving up on an anchor"] = func(s ruletest.Split) bool { return dagtest.HasVotes(f, shared, s, 1) }
	require.NoError(t, probes.NeedTwoThirds())
}
