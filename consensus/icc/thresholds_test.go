package icc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/consensus/rule"
)

func TestEachQuorumIsOverTwoThirdsOfTheWeight(t *testing.T) {
	p := newProtocol(threshold.BLS())
	f := p.family()
	b := block{origin: origin{Height: 1}, Parent: block{}.ID(), Body: ruletest.FirstBody()}
	notarizations := func(authors []rule.Peer) []any { return ruletest.Votes("notarization", authors, b.origin, b) }

	require.NoError(t, ruletest.Probes{
		"notarization": func(s ruletest.Split) bool {
			notarized := func(tx *rule.Tx, s *state) bool { return s.tip.Get(tx) == b }
			return ruletest.Reaches(f, s.Epoch(ruletest.Observer), nil, notarized, notarizations(s.Voters))
		},
		"finalization": func(s ruletest.Split) bool {
			final := func(tx *rule.Tx, s *state) bool { return s.final.Get(tx) == b }
			finalizations := ruletest.Votes("finalization", s.Voters, b.Height, b)
			return ruletest.Reaches(f, s.Epoch(ruletest.Observer), nil, final, notarizations(s.All()), finalizations)
		},
		"split notaries": func(s ruletest.Split) bool {
			split := func(tx *rule.Tx, s *state) bool { return s.split(tx) }
			return ruletest.Holds(f, s.Epoch(ruletest.Observer), split, notarizations(s.Voters))
		},
		"another attempt": func(s ruletest.Split) bool {
			e := s.Epoch(ruletest.Observer)
			e.Version = 1
			mayRetry := func(tx *rule.Tx, s *state) bool { return s.mayRetry(tx) }
			return ruletest.Holds(f, e, mayRetry, ruletest.Votes("proposal", s.Voters, proposalSlot(1, 0), b))
		},
		"transcript": func(s ruletest.Split) bool {
			supported := func(tx *rule.Tx, s *state) bool { return len(s.supported(tx, 2)) > 0 }
			votes := ruletest.Votes("transcript", s.Voters, b.Height, threshold.Sharing("a transcript"))
			return ruletest.Holds(f, s.Epoch(ruletest.Observer), supported, votes)
		},
		"weighted transcript": func(s ruletest.Split) bool {
			supported := func(tx *rule.Tx, s *state) bool { return len(s.supported(tx, b.Height)) > 0 }
			votes := ruletest.Votes("transcript", s.Voters, b.Height, p.encodeKey(sharedKey{}))
			return ruletest.Holds(f, s.Epoch(ruletest.Observer), supported, votes)
		},
		"certificate": func(s ruletest.Split) bool {
			return ruletest.Certifies(f, s, p.packages.Append(nil, catchUpPackage{Path: []block{b}}), finalizationPool, b.Height, b)
		},
		"status": func(s ruletest.Split) bool { return s.Meets(f) },
	}.NeedTwoThirds())
}
