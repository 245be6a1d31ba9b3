package ledgers

import (
	"maps"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
)

// Poll elects one option by instant runoff.
type Poll struct {
	Options map[string]bool
	Ballots map[sign.PublicKey][]string
	Weights map[sign.PublicKey]uint64
}

type Ballot struct {
	Poll    uint64
	Ranking []string
}

type government struct {
	quorum uint64
	polls  kvledger.Table[uint64, Poll]
}

func VotingApp(quorum uint64) kvledger.App[Ballot] {
	g := &government{quorum: quorum, polls: "polls"}
	return kvledger.App[Ballot]{Name: "voting", Rules: 1, Tables: []kvledger.Queryable{g.polls}, Execute: g.vote}
}

func (g *government) vote(c *kvledger.Context, x Ballot) error {
	p, _ := g.polls.Get(c, x.Poll)
	for _, option := range x.Ranking {
		if !p.Options[option] {
			return refusef("%+q is none of %s", option, strings.Join(slices.Sorted(maps.Keys(p.Options)), ", "))
		}
	}
	p.Ballots[c.Sender] = x.Ranking
	g.polls.Set(c, x.Poll, p)
	kind := "open"
	if p.turnout() >= g.quorum {
		kind = "decided"
	}
	c.Emit("poll."+kind, p.runoff())
	return nil
}

func (p Poll) turnout() (weight uint64) {
	for voter := range p.Ballots {
		weight += p.Weights[voter]
	}
	return weight
}

func (p Poll) count(standing map[string]bool) map[string]uint64 {
	votes := map[string]uint64{}
	for voter, ranking := range p.Ballots {
		for _, option := range ranking {
			if standing[option] {
				votes[option] += p.Weights[voter]
				break
			}
		}
	}
	return votes
}

func (p Poll) runoff() string {
	standing := maps.Clone(p.Options)
	for len(standing) > 1 {
		votes := p.count(standing)
		loser, fewest := "", ^uint64(0)
		for option := range standing {
			n := votes[option]
			if n < fewest || n == fewest && option > loser {
				loser = option
				fewest = n
			}
		}
		delete(standing, loser)
	}
	return strings.Join(slices.Sorted(maps.Keys(standing)), "")
}
