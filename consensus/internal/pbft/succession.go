package pbft

import (
	"math/bits"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/leaders"
	"github.com/synodkit/synod/consensus/rule"
)

// succession names the leaders of an epoch. In its methods, last is the decision of the height before, or
// the zero Value at the start of the epoch.
//
// Under version 0 of the rules, members lead in their order and each epoch begins afresh. Under version 1
// they lead by weight, and the turn outlasts the epoch. Once a value of version 1 is decided, all later
// ones must be. Until then members may differ in their version. With Byzantine quorums they may then
// also follow different leaders, which is no worse than one that equivocates. Majorities need a single
// leader, so there the weights count only after that decision.
type succession struct {
	members    *consensus.Set
	seed       chain.Hash
	names      leaders.Names
	turns      *leaders.Sequence
	equal      bool
	handover   Value // the last decision of the epoch before, if it is of version 1
	turnLength byte
	byzantine  bool
	switched   bool // this replica runs version 1

	settled uint64 // below this height, a turn has one decision
}

// settlingHeights is for how long a strict epoch follows the host's rotation height by height. Longer turns
// only sample that rotation, or follow the order of the keys. A member that changes its keys or weights
// can aim at both, and this limits it to one attempt in so many heights.
const settlingHeights = 256

func (p *Protocol) successionOf(e host.Epoch) *succession {
	s := &succession{
		members: e.Members, seed: e.Seed, names: leaders.NamesOf(e.Members), turns: leaders.NewSequence(e.Rotation, e.Applied+1),
		equal: leaders.Equal(e.Members), turnLength: p.policy.TurnLength(), byzantine: p.byzantine, switched: e.Version > 0,
	}
	if v := p.provenValue(e.Handover); v.lasting() {
		s.handover = v
	}
	if e.Strict && s.turnLength > 0 {
		s.settled = e.First + settlingHeights
	}
	return s
}

// turnAfter returns the turn that the last decision has left.
func (s *succession) turnAfter(last Value) turn {
	if last == (Value{}) {
		last = s.handover
	}
	t := s.decode(last)
	t.blacklist = s.trim(t.blacklist) // the weights may have changed
	return t
}

// current returns the turn of a new value under this replica's version.
func (s *succession) current(last Value, at host.View) turn { return s.turnAt(last, at, s.switched) }

// turnAt returns the turn of a value that is new in a round (getLeaderID and computeUpdate in SmartBFT's
// util.go, LCManager.getNewLeader in BFT-SMaRt).
func (s *succession) turnAt(last Value, at host.View, switched bool) turn {
	t := s.turnAfter(last)
	switch over := s.turnLength > 0 && t.decisions >= s.turnLength; {
	case t.lasting && (t.decisions == 0 || at.Height < s.settled || over && !s.equal):
		t.leader, t.decisions = s.byRotation(at.Height, t.blacklist), 1
	case over:
		t.leader, t.decisions = s.inOrder(t), 1
	case s.turnLength > 0:
		t.decisions++
	case s.equal: // otherwise a stable leader of version 0 gives way to one that is chosen by weight
		t.decisions = 1
	}
	if at.Round > 0 {
		t = s.replace(t, at, !s.equal && (t.lasting || switched && s.byzantine))
	}
	t.lasting = t.lasting || switched
	return t
}

// byRotation gives a turn to the member that the host's rotation names for one of its heights. Always
// taking the first would favour some members whenever the rotation's period is a multiple of the length.
// The choice stays for one turn per member, so that similar weights take turns evenly. It then moves by the
// golden ratio, which no period is in step with.
func (s *succession) byRotation(height uint64, blacklist []rule.Peer) rule.Peer {
	const goldenRatio = 0x9e3779b97f4a7c15 // its fractional part, of 2^64
	length := uint64(max(s.turnLength, 1))
	if height < s.settled {
		length = 1
	}
	lap := height / (length * uint64(s.members.Len()))
	offset, _ := bits.Mul64(lap*goldenRatio, length)
	if leader, ok := s.turns.At(height + offset); ok && !slices.Contains(blacklist, leader) {
		return leader
	}
	return leaders.Draw(s.members, leaders.Derive(s.seed, height), 0, blacklist...)
}

// inOrder returns the next member outside the blacklist.
func (s *succession) inOrder(t turn) rule.Peer {
	for {
		if t.leader = (t.leader + 1) % rule.Peer(s.members.Len()); !slices.Contains(t.blacklist, t.leader) {
			return t.leader
		}
	}
}

// lapsMax is how many rounds for each member pass before the leaders of a height repeat.
const lapsMax = 16

// replace returns the turn after the failure of all earlier rounds. Where leaders rotate, theirs join the
// blacklist. A draw leaves out only the last of them, or a partition would leave the height to the lightest.
func (s *succession) replace(t turn, at host.View, byWeight bool) turn {
	var failed []rule.Peer
	period := lapsMax * uint64(s.members.Len()-len(t.blacklist))
	for round := range min(at.Round, period+at.Round%period) {
		failed = append(failed, t.leader)
		if !byWeight {
			t.leader = s.inOrder(t)
		} else if len(t.blacklist)+1 < s.members.Len() {
			t.leader = leaders.Draw(s.members, leaders.Derive(s.seed, at.Height), round+1, append(slices.Clip(t.blacklist), t.leader)...)
		}
		failed = without(failed, t.leader)
	}
	t.decisions = 1
	if s.turnLength > 0 {
		t.blacklist = s.trim(slices.Concat(t.blacklist, failed))
	}
	return t
}

// trim drops the oldest entries of a blacklist until it weighs no more than the faulty may.
func (s *succession) trim(blacklist []rule.Peer) []rule.Peer {
	var weight consensus.Weight
	for i, member := range slices.Backward(blacklist) {
		if weight += s.members.At(int(member)).Weight; weight >= consensus.OneThird(s.members.Total()) {
			return blacklist[i+1:]
		}
	}
	return blacklist
}

func without(members []rule.Peer, member rule.Peer) []rule.Peer {
	return slices.DeleteFunc(slices.Clone(members), func(m rule.Peer) bool { return m == member })
}

// value returns a new value of a turn. Its first one may take a member off the blacklist. Followers take
// the leader's word for that, since one lie per turn costs no more than the liar's silence would.
func (s *succession) value(t turn, body chain.Hash, round uint64, redeemed rule.Peer) Value {
	if round == 0 && t.decisions == 1 {
		t.blacklist = without(t.blacklist, redeemed)
	}
	return Value{body, round, t.leader, s.encode(t)}
}

// allows reports whether v is a value of a turn (verifyBlacklist in SmartBFT's view.go).
func (s *succession) allows(t turn, v Value) bool {
	fits := func(redeemed rule.Peer) bool { return v == s.value(t, v.Body, v.Round, redeemed) }
	return fits(Nobody) || slices.ContainsFunc(t.blacklist, fits)
}
