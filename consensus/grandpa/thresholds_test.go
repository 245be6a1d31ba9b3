package grandpa

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

func TestEachQuorumIsOverTwoThirdsOfTheWeight(t *testing.T) {
	const round, precommitPool = uint64(1), 1
	f := newProtocol(false).family()
	target, base := branch{Path: pathOf(ruletest.FirstBody())}, branch{}
	ahead := branch{After: 9} // such a vote is not counted yet
	// The others vote too, or the rules would not look at the round at all.
	divided := func(pool string, s ruletest.Split, others branch) []any {
		return append(ruletest.Votes(pool, s.Voters, round, target), ruletest.Votes(pool, s.Others, round, others)...)
	}

	require.NoError(t, ruletest.Probes{
		"counting a round": func(s ruletest.Split) bool {
			counted := func(tx *rule.Tx, s *state) bool { return s.count(tx, s.prevotes, round).seen > 0 }
			return ruletest.Holds(f, s.Epoch(ruletest.Observer), counted, ruletest.Votes("prevote", s.Voters, round, target))
		},
		"ghost": func(s ruletest.Split) bool {
			isGhost := func(tx *rule.Tx, s *state) bool { return s.count(tx, s.prevotes, round).ghost() == target.Path }
			return ruletest.Holds(f, s.Epoch(ruletest.Observer), isGhost, divided("prevote", s, base))
		},
		"a missing prevote can raise the ghost": func(s ruletest.Split) bool {
			s.Voters = slices.DeleteFunc(slices.Clone(s.Voters), func(voter rule.Peer) bool { return voter == 2 })
			open := func(tx *rule.Tx, s *state) bool { return !s.count(tx, s.prevotes, round).settled() }
			return ruletest.Holds(f, s.Epoch(ruletest.Observer), open, divided("prevote", s, base))
		},
		"Precommit": func(s ruletest.Split) bool {
			mayPrecommit := func(tx *rule.Tx, s *state) bool {
				s.prevotes.Say(tx, round, ahead)
				return len(prevotedGhost(tx, s)) > 0
			}
			s.Others = s.Others[1:] // member 0 votes by itself
			return ruletest.Holds(f, s.Epoch(0), mayPrecommit, divided("prevote", s, ahead))
		},
		"completable": func(s ruletest.Split) bool {
			completable := func(tx *rule.Tx, s *state) bool {
				_, ok := conclude(s.count(tx, s.prevotes, round), s.count(tx, s.precommits, round))
				return ok
			}
			prevotes := ruletest.Votes("prevote", s.All(), round, target)
			return ruletest.Holds(f, s.Epoch(ruletest.Observer), completable, prevotes, divided("precommit", s, ahead))
		},
		"NextRound": func(s ruletest.Split) bool {
			advanced := func(tx *rule.Tx, s *state) bool { return s.round.Get(tx) > round }
			prevotes, precommits := ruletest.Votes("prevote", s.All(), round, base), ruletest.Votes("precommit", s.Voters, round, base)
			return ruletest.Reaches(f, s.Epoch(ruletest.Observer), nil, advanced, prevotes, precommits)
		},
		"Finalize": func(s ruletest.Split) bool {
			final := func(tx *rule.Tx, s *state) bool { return s.final.Get(tx).Height == 1 }
			return ruletest.Reaches(f, s.Epoch(ruletest.Observer), nil, final, divided("precommit", s, base))
		},
		"justification": func(s ruletest.Split) bool {
			return ruletest.Certifies(f, s, proofOf(round), precommitPool, round, target)
		},
		"status": func(s ruletest.Split) bool { return s.Meets(f) },
	}.NeedTwoThirds())
}
