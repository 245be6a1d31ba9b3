package service

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/store"
)

// settings are the values that all components of a replica share. They do not change once its tasks run.
type settings struct {
	config     Config
	name       string     // of the group, in messages
	digest     chain.Hash // of name
	self       ID
	protocol   string
	traits     host.Traits
	configured []address   // Config.Peers
	store      store.Store // the group's own keys
}

func newSettings(c Config) (*settings, error) {
	configured, err := c.Node.parse.all(c.Peers)
	if err != nil {
		return nil, fmt.Errorf("%w: Peers: %w", ErrConfig, err)
	}
	s := &settings{config: c, self: c.Node.ID(), configured: configured, store: c.Node.groupStore(c.Group)}
	s.name, s.digest = groupName(c.Cluster, c.Group)
	s.protocol, s.traits = c.Protocol.Describe()
	return s, nil
}

func (s *settings) key() sign.PrivateKey { return s.config.Node.config.Key }

// configuredSeeds returns the others in Config.Peers.
func (s *settings) configuredSeeds() []Member {
	return slices.DeleteFunc(membersAt(s.configured, false), func(m Member) bool { return m.ID == s.self })
}

// witnesses returns how many of n members include a correct one.
func (s *settings) witnesses(n int) int { return int(s.traits.WitnessWeight(consensus.Weight(n))) }

func (s *settings) quorum(voters int) int { return int(s.traits.Quorum(consensus.Weight(voters))) }

// checkReplyQuorum refuses a client that expects fewer faulty voters than the protocol tolerates.
func (s *settings) checkReplyQuorum(voters int) error {
	if faulty, _ := replyQuorum(voters); voters > 0 && s.witnesses(voters)-1 > faulty {
		return fmt.Errorf("%w: %s tolerates %d faulty voters of %d, and ClientConfig.Quorum at most %d",
			ErrInvalid, s.protocol, s.witnesses(voters)-1, voters, faulty)
	}
	return nil
}

// quorumsIntersect reports whether a quorum of replies and one of votes share a correct voter.
func (s *settings) quorumsIntersect(voters int) bool {
	_, replies := replyQuorum(voters)
	return replies+s.quorum(voters)-voters >= s.witnesses(voters)
}
