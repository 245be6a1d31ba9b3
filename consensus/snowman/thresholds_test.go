package snowman

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

func TestEachQuorumIsOverTwoThirdsOfTheWeight(t *testing.T) {
	const height, acceptancePool = uint64(1), 1
	f, id := family(Defaults()), ruletest.FirstBody()

	require.NoError(t, ruletest.Probes{
		"Certify": func(s ruletest.Split) bool {
			decided := func(tx *rule.Tx, s *state) bool { return s.decided.Get(tx) == height }
			return ruletest.Reaches(f, s.Epoch(ruletest.Observer), nil, decided, ruletest.Votes("acceptance", s.Voters, height, id))
		},
		"Bootstrapped": func(s ruletest.Split) bool {
			var reports []frontier
			for _, voter := range s.Voters {
				reports = append(reports, frontier{Member: voter})
			}
			reported := func(tx *rule.Tx, s *state) { s.frontiers.Set(tx, reports) }
			bootstrapped := func(tx *rule.Tx, s *state) bool { return s.bootstrapped(tx) }
			return ruletest.Reaches(f, s.Epoch(0), reported, bootstrapped)
		},
		"certificate": func(s ruletest.Split) bool { return ruletest.Certifies(f, s, nil, acceptancePool, height, id) },
		"status, if polls need only half": func(s ruletest.Split) bool {
			return s.Meets(family(Parameters{K: 101, AlphaConfidence: 51, Beta: 1}))
		},
	}.NeedTwoThirds())
}
