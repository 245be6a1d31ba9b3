package leaders

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/rule"
)

// Equal reports whether all members have the same weight.
func Equal(set *consensus.Set) bool {
	for i := range set.Len() {
		if set.At(i).Weight != set.At(0).Weight {
			return false
		}
	}
	return true
}

// Derive returns the nth seed that follows from another.
func Derive(seed chain.Hash, n uint64) chain.Hash {
	return chain.HashOf(binary.BigEndian.AppendUint64(seed[:], n))
}

// Draw returns the nth member that a seed draws by weight. It leaves out the skipped members, unless they
// are all. The ticket is a fraction of the weight, so a small change of weight changes few draws.
func Draw(set *consensus.Set, seed chain.Hash, n uint64, skipped ...rule.Peer) rule.Peer {
	skipped = slices.Compact(slices.Sorted(slices.Values(skipped)))
	if len(skipped) == set.Len() {
		skipped = nil
	}
	total := set.Total()
	for _, member := range skipped {
		total -= set.At(int(member)).Weight
	}
	draw := Derive(seed, n)
	ticket, _ := bits.Mul64(binary.BigEndian.Uint64(draw[:]), uint64(total))
	for member := rule.Peer(0); ; member++ {
		weight := uint64(set.At(int(member)).Weight)
		if len(skipped) > 0 && skipped[0] == member {
			skipped = skipped[1:]
		} else if ticket < weight {
			return member
		} else {
			ticket -= weight
		}
	}
}

// Sequence is a rotation by height. It only caches a pure function, so rules may use it in guards.
type Sequence struct {
	first uint64
	known []rule.Peer
	next  consensus.Rotation // at the height after known
}

// recall is how far a Sequence reaches below the greatest height that it has been asked for.
const recall = 1 << 9

// NewSequence returns the sequence in which r is the rotation at a height.
func NewSequence(r consensus.Rotation, height uint64) *Sequence {
	return &Sequence{first: height, next: r}
}

// At returns the member whose turn a height is, or false if the height is too old. The height must be
// one that the replica is about to reach, and not merely one that a peer claims.
func (s *Sequence) At(height uint64) (rule.Peer, bool) {
	if height < s.first || s.next.Set() == nil {
		return 0, false
	}
	for ; height-s.first >= uint64(len(s.known)); s.next = s.next.Next() {
		if len(s.known) == 2*recall {
			s.first, s.known = s.first+recall, slices.Delete(s.known, 0, recall)
		}
		s.known = append(s.known, rule.Peer(s.next.Leader()))
	}
	return s.known[height-s.first], true
}

// NameBytes is the length of a member's name, which is the beginning of the hash of its ID.
const NameBytes = 8

// Names translates between the numbers that members have in one epoch and their lasting names.
type Names struct {
	names   []string
	numbers map[string]rule.Peer
}

// NamesOf returns the names of a set.
func NamesOf(set *consensus.Set) Names {
	n := Names{make([]string, set.Len()), make(map[string]rule.Peer, set.Len())}
	for i := range n.names {
		hash := chain.HashOf([]byte(set.At(i).ID))
		n.names[i] = string(hash[:NameBytes])
		n.numbers[n.names[i]] = rule.Peer(i)
	}
	return n
}

// Encode returns the names of members, one after another.
func (n Names) Encode(members ...rule.Peer) string {
	raw := make([]byte, 0, NameBytes*len(members))
	for _, m := range members {
		raw = append(raw, n.names[m]...)
	}
	return string(raw)
}

// Decode returns those members in a result of Encode that belong to this set, in the same order. It
// returns none twice: the owner of two members can choose keys that have the same name.
func (n Names) Decode(encoded string) (members []rule.Peer) {
	for ; len(encoded) >= NameBytes; encoded = encoded[NameBytes:] {
		if m, ok := n.numbers[encoded[:NameBytes]]; ok && !slices.Contains(members, m) {
			members = append(members, m)
		}
	}
	return members
}
