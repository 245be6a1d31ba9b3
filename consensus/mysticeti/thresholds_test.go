package mysticeti

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/dagtest"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

func TestEachQuorumIsOverTwoThirdsOfTheWeight(t *testing.T) {
	f := family(shape(defaultLeaders))
	fires := func(s ruletest.Split, name, text string) bool {
		r := dagtest.Start(t, f, s.Epoch(ruletest.Observer))
		for _, h := range dagtest.Parse(text) {
			r.Receive(h)
		}
		return slices.ContainsFunc(r.Fired, func(fired string) bool { return strings.HasPrefix(fired, name) })
	}

	probes := dagtest.Thresholds(t, f, func(r *dagtest.Replica, h dag.Signed) { r.Receive(h) })
	probes["votes that make a certificate"] = func(s ruletest.Split) bool {
		return fires(s, "DirectCommit", "abcde; abcde; abcde:"+dagtest.Voters(s))
	}
	probes["DirectCommit"] = func(s ruletest.Split) bool { return fires(s, "DirectCommit", "abcde; abcde;"+dagtest.Voters(s)) }
	probes["DirectSkip"] = func(s ruletest.Split) bool { return fires(s, "DirectSkip", "abcde;"+dagtest.Voters(s)+":a") }
	probes["waiting for votes"] = func(s ruletest.Split) bool { return dagtest.HasVotes(f, shared, s, 0) }
	probes["echoes"] = func(s ruletest.Split) bool {
		rival := dag.Ref{Round: 1}
		obtainable := func(tx *rule.Tx, s *state) bool { return s.obtainable(tx, rival) }
		return ruletest.Holds(f, s.Epoch(ruletest.Observer), obtainable, ruletest.Votes("echo", s.Voters, rival, struct{}{}))
	}
	require.NoError(t, probes.NeedTwoThirds())
}
