package pbft

import (
	"encoding/binary"
	"strings"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/leaders"
	"github.com/synodkit/synod/consensus/rule"
)

// Nobody is the number of no member.
const Nobody rule.Peer = consensus.MembersMax

// turn is the leadership that a value records (ViewMetadata in SmartBFT).
type turn struct {
	leader    rule.Peer
	decisions byte        // of this leader in this turn; in version 1, 0 ends the turn
	blacklist []rule.Peer // oldest first
	lasting   bool        // it is of version 1
}

// In version 1, Value.Rotation is lastingTag, the decisions, and the names of the leader and the
// blacklisted members. In version 0 it is the decisions and the numbers of the blacklisted members, or
// empty with a stable leader.
const (
	lastingTag  = "\xff"
	leaderEnd   = 2 + leaders.NameBytes
	numberBytes = 4
)

func (v Value) lasting() bool {
	return len(v.Rotation) >= leaderEnd && strings.HasPrefix(v.Rotation, lastingTag)
}

func (s *succession) encode(t turn) string {
	if t.lasting {
		return lastingTag + string([]byte{t.decisions}) + s.names.Encode(t.leader) + s.names.Encode(t.blacklist...)
	}
	if s.turnLength == 0 {
		return ""
	}
	raw := []byte{t.decisions}
	for _, member := range t.blacklist {
		raw = binary.BigEndian.AppendUint32(raw, uint32(member))
	}
	return string(raw)
}

// decode reads a decided value. The turn of a leader that has left is over.
func (s *succession) decode(v Value) turn {
	if v.lasting() {
		t := turn{leader: s.namedLeader(v), blacklist: s.names.Decode(v.Rotation[leaderEnd:]), lasting: true}
		if t.leader != Nobody {
			t.decisions = v.Rotation[1]
		}
		return t
	}
	t := turn{leader: v.Leader}
	if v.Rotation != "" {
		t.decisions = v.Rotation[0]
		for rest := []byte(v.Rotation[1:]); len(rest) >= numberBytes; rest = rest[numberBytes:] {
			t.blacklist = append(t.blacklist, rule.Peer(binary.BigEndian.Uint32(rest)))
		}
	}
	return t
}

// namedLeader returns the leader of a value of version 1, or Nobody if it has left. Its number counts while
// the name fits. Two members with one name could otherwise pass the turn between them, and skip all others.
func (s *succession) namedLeader(v Value) rule.Peer {
	name := v.Rotation[2:leaderEnd]
	if v.Leader < rule.Peer(s.members.Len()) && s.names.Encode(v.Leader) == name {
		return v.Leader
	}
	if renumbered := s.names.Decode(name); len(renumbered) > 0 {
		return renumbered[0]
	}
	return Nobody
}
