package algorand

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

// A large total weight is sampled, and its bundles by weight take other paths.
func TestEachQuorumIsOverTwoThirdsOfTheWeight(t *testing.T) {
	const votePool = 1
	p := newProtocol(DefaultParams())
	f, at := p.family(), slot{Round: 1, Step: cert}

	for _, unit := range []consensus.Weight{1, 1_000_000} {
		scaled := func(s ruletest.Split) ruletest.Split {
			s.Weights = slices.Clone(s.Weights)
			for i := range s.Weights {
				s.Weights[i] *= unit
			}
			return s
		}
		require.NoError(t, ruletest.Probes{
			"bundle": func(s ruletest.Split) bool {
				e := scaled(s).Epoch(ruletest.Observer)
				e.Version = 1
				observed := func(tx *rule.Tx, s *state) bool { return len(s.bundles(tx, 0, cert)) > 0 }
				return ruletest.Holds(f, e, observed, ruletest.Votes("vote", s.Voters, at, vote{Value: value{Body: ruletest.FirstBody()}}))
			},
			"certificate": func(s ruletest.Split) bool {
				q := firstSeeds(scaled(s).Epoch(ruletest.Observer))
				v := value{Body: ruletest.FirstBody(), Basis: q.id()}
				return ruletest.Certifies(f, scaled(s), p.proofs.Append(nil, proof{Value: v, Seeds: q}), votePool, at, vote{Value: v})
			},
			"status": func(s ruletest.Split) bool { return scaled(s).Meets(f) },
		}.NeedTwoThirds(), "weights times %d", unit)
	}
}
