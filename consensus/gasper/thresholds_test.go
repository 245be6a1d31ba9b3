package gasper

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/ruletest"
)

func TestEachQuorumIsOverTwoThirdsOfTheWeight(t *testing.T) {
	p := newProtocol(Config{})
	require.NoError(t, ruletest.Probes{
		"supermajority link": func(s ruletest.Split) bool {
			var attesters memberSet
			for _, voter := range s.Voters {
				attesters = attesters.with(voter)
			}
			return newChain(p, s.Epoch(ruletest.Observer)).justifies(leak{}, attesters)
		},
		"status": func(s ruletest.Split) bool { return s.Meets(p.family()) },
	}.NeedTwoThirds())
}
