package chainrules

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Invariant returns a host.Spec.Invariant. It requires what the rules of this package ensure, and
// calls own for each view that a member has entered. The pools then show every message ever sent.
func Invariant(own func(tx *rule.Tx, s *State, view uint64) error) func(*rule.Tx, []*State) error {
	return func(tx *rule.Tx, members []*State) (err error) {
		last := uint64(0)
		for _, s := range members {
			last, err = max(last, s.View.Get(tx)), cmp.Or(err, s.checkMember(tx))
		}
		for view := uint64(1); view <= last; view++ {
			err = cmp.Or(err, own(tx, members[0], view), members[0].checkNotarized(tx, view))
		}
		return err
	}
}

// checkMember requires that others can follow the member into its view, and vote for its proposal.
func (s *State) checkMember(tx *rule.Tx) error {
	view := s.View.Get(tx)
	switch b, proposed := s.Proposals.Own(tx, view); {
	case view > 1 && !s.Nullified(tx, view-1) && len(s.Notarizes.Quorums(tx, view-1, s.NotarizeQuorum)) == 0:
		return fmt.Errorf("%v has entered view %d without a quorum", s.Epoch.Self, view)
	case proposed && (s.Leader(view) != s.Epoch.Self || !s.NullifiedBetween(tx, b.ParentView, view)):
		return fmt.Errorf("%v has proposed %v, which others must refuse", s.Epoch.Self, b)
	}
	return nil
}

func (s *State) checkNotarized(tx *rule.Tx, view uint64) error {
	for _, b := range s.Notarizes.Quorums(tx, view, s.NotarizeQuorum) {
		switch _, known := s.Parent(tx, b); {
		case !known && b.ParentView > 0:
			return fmt.Errorf("%v is notarized, and its parent is not", b)
		case !s.NullifiedBetween(tx, b.ParentView, view):
			return fmt.Errorf("%v is notarized, and skips a view that is not nullified", b)
		}
	}
	return nil
}

// Listed returns a host.Spec.Listed: own, and the conditions of this package that serve only liveness.
func Listed(own map[string]string) map[string]string {
	all := map[string]string{
		"work/idle in that view":     "liveness: late work would restart the timer",
		"wake/idle beside a timeout": "liveness: the timer would never expire",
	}
	maps.Copy(all, own)
	return all
}

// FaultyFacts returns a host.Spec.FaultyFacts. Byzantine members nullify every view. As leaders they
// propose two valid payloads and an invalid one on every earlier block, and a block with an invented
// parent.
//
// In the named pools they vote for every block. Name only pools whose votes a rule enumerates. In the
// others they send whatever a rule asks for, which is cheaper to check.
func FaultyFacts[P any](c Config, pools ...string) func(host.Epoch, host.Model[P]) []rule.FaultyFacts {
	return func(e host.Epoch, m host.Model[P]) []rule.FaultyFacts {
		return c.faultyFacts(e, m.Faulty, m.Rounds, pools)
	}
}

func (c Config) faultyFacts(e host.Epoch, faulty []rule.Peer, views uint64, pools []string) []rule.FaultyFacts {
	var proposals, votes []rule.Fact[uint64, Block]
	var nullifies []rule.Fact[uint64, struct{}]
	parents := []Block{{}}
	for view := uint64(1); view <= views; view++ {
		leader := c.leader(e, view)
		var blocks []Block
		payloads := []byte{'a' + byte(leader)}
		if slices.Contains(faulty, leader) {
			payloads = []byte{'x', 'y', host.InvalidPayload}
			blocks = append(blocks, Block{View: view - 1}.Child(view, host.ModelBody(chain.Hash{}, view, 'z')))
		}
		for _, parent := range slices.Clone(parents) {
			for _, payload := range payloads {
				b := parent.Child(view, host.ModelBody(parent.Body, view, payload))
				parents, blocks = append(parents, b), append(blocks, b)
			}
		}
		for _, member := range faulty {
			nullifies = append(nullifies, rule.Fact[uint64, struct{}]{Author: member, Slot: view})
			for _, b := range blocks {
				f := rule.Fact[uint64, Block]{Author: member, Slot: view, Value: b}
				votes = append(votes, f)
				if member == leader {
					proposals = append(proposals, f)
				}
			}
		}
	}
	lists := []rule.FaultyFacts{rule.MaySay(proposalPool, proposals...), rule.MaySay(c.Nullify.Pool, nullifies...)}
	for _, pool := range pools {
		lists = append(lists, rule.MaySay(pool, votes...))
	}
	return lists
}
