package smartbft

import (
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/pbft"
	"github.com/synodkit/synod/consensus/rule"
)

// TurnLength is DecisionsPerLeader.
func (policy) TurnLength() byte { return 3 }

// rulePruneBlacklist notes, at the end of a height, the first blacklisted member that has taken part
// since it was listed (pruneBlacklist in util.go).
func rulePruneBlacklist() rule.Rule[*state] {
	return rule.On("pruneBlacklist",
		func(*rule.Tx, *state, host.Applied) bool { return true },
		func(tx *rule.Tx, s *state, _ host.Applied) { s.responsive.Set(tx, s.firstResponsive(tx)) }).Keep()
}

func (s *state) firstResponsive(tx *rule.Tx) rule.Peer {
	for _, member := range s.phases.Blacklist(tx) {
		if member == s.responsive.Get(tx) || s.phases.HasPrepared(tx, member) {
			return member
		}
	}
	return pbft.Nobody
}

const responsiveNote = "responsive"

// noteResponsive does the same for the next epoch, since the last height of one is never reported as applied.
func (s *state) noteResponsive(tx *rule.Tx) {
	if e := s.phases.Epoch; e.Version > 0 {
		note := host.Note{Key: responsiveNote}
		if member := s.firstResponsive(tx); member != pbft.Nobody {
			note.Value = string(e.Members.At(int(member)).ID)
		}
		tx.Early(rule.Host, note)
	}
}

func notedResponsive(e host.Epoch) rule.Peer {
	if member, ok := e.Members.Index(consensus.ID(e.Notes[responsiveNote])); ok {
		return rule.Peer(member)
	}
	return pbft.Nobody
}
