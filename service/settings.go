package service

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
)

func (o *blockOrderer) key() sign.PrivateKey { return o.config.Node.config.Key }

// seeds returns the others in Config.Peers.
func (g *group) seeds() []Member {
	return slices.DeleteFunc(membersAt(g.configured, false), func(m Member) bool { return m.ID == g.self })
}

// witnesses returns how many of n members include a correct one.
func (g *group) witnesses(n int) int { return int(g.traits.WitnessWeight(consensus.Weight(n))) }

func (g *group) quorum(voters int) int { return int(g.traits.Quorum(consensus.Weight(voters))) }

// checkReplyQuorum refuses a client that expects fewer faulty voters than the protocol tolerates.
func (g *group) checkReplyQuorum(voters int) error {
	if faulty, _ := replyQuorum(voters); voters > 0 && g.witnesses(voters)-1 > faulty {
		return fmt.Errorf("%w: %s tolerates %d faulty voters of %d, and ClientConfig.Quorum at most %d",
			ErrInvalid, g.protocol, g.witnesses(voters)-1, voters, faulty)
	}
	return nil
}

// quorumsIntersect reports whether a quorum of replies and one of votes share a correct voter.
func (g *group) quorumsIntersect(voters int) bool {
	_, replies := replyQuorum(voters)
	return replies+g.quorum(voters)-voters >= g.witnesses(voters)
}
