package dag

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// weightedFrom is the version from which blocks are shared by weight. Everything in this file
// determines what replicas compute, so it must never change.
const weightedFrom = 3

func asksForWeights(v *Vertex) bool { return v.Version >= weightedFrom }

// draw returns the index of one of the weights, with a probability in proportion to it. The ticket is
// scaled to the total and not reduced modulo it, or a member could steer it by bonding a few units.
func (c Committee) draw(weights []uint64, total, height, turn uint64) (index int) {
	digest := chain.HashOf(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(c.seed[:], height), turn))
	ticket, _ := bits.Mul64(binary.BigEndian.Uint64(digest[:]), total)
	for ; ticket >= weights[index]; index++ {
		ticket -= weights[index]
	}
	return index
}

// allowance returns host.SlotBatchBytes for a weight.
func (c Committee) allowance(weight uint64) uint32 {
	return uint32(host.SlotBatchBytes(consensus.Weight(weight), consensus.Weight(c.total)))
}

// hasTurn reports whether an author's batch of a round may fill a block, whatever its weight. A
// transaction that exceeds every member's allowance would otherwise never be ordered.
func (c Committee) hasTurn(round uint64, author rule.Peer) bool {
	return c.draw(c.weights, c.total, 0, round) == int(author)
}

// batchBytesMax returns the limit of an author's batch in a round.
func (c Committee) batchBytesMax(round uint64, author rule.Peer) uint32 {
	if c.hasTurn(round, author) {
		return host.SlotBytesMax
	}
	return c.allowance(c.weights[author])
}

// omits reports whether no decision from c on holds the batch of v, even if it orders v.
func (c Commit) omits(v *Vertex) bool { return c.Weighted && v.Oversized }

// places returns each member's place in the block of a height, by drawing without replacement. The
// rules cannot see what else limits a block, such as work. A member that comes first as often as its
// weight says gets its share of that too.
func (c Committee) places(height uint64) []int {
	places, left, total := make([]int, len(c.weights)), slices.Clone(c.weights), c.total
	for place := 0; total > 0; place++ {
		member := c.draw(left, total, height, uint64(place))
		places[member] = place
		total -= left[member]
		left[member] = 0
	}
	return places
}

// fitByWeight is fitBlock for the weighted commit c itself. It serves first the author with the fewest
// bytes for its weight, and stops at an author's allowance even if the block has room, since nobody pays
// for invalid transactions. The result is sorted by the authors' places, and then by round.
func (c Commit) fitByWeight(members Committee, history []*Vertex) []*Vertex {
	places, empty := members.places(c.Height), members.allowance(0)
	size := func(v *Vertex) uint32 {
		if c.omits(v) {
			return empty
		}
		return v.Bytes
	}
	served, charged := make([]int64, len(places)), make([]uint64, len(places))
	served[slices.Index(places, 0)] = -headStartBytes
	end := make(map[*Vertex]uint64, len(history))
	var allowed []*Vertex
	for _, v := range history {
		if size(v) > empty && !members.hasTurn(v.Round, v.Author) {
			charged[v.Author] += uint64(size(v) - empty)
		}
		served[v.Author] += int64(size(v))
		end[v] = uint64(max(served[v.Author], 0))
		if charged[v.Author] <= uint64(members.allowance(members.weights[v.Author])) {
			allowed = append(allowed, v)
		}
	}
	queue := slices.SortedStableFunc(slices.Values(allowed), func(a, b *Vertex) int {
		return compareRatios(end[a], members.weights[a.Author], end[b], members.weights[b.Author])
	})
	block := takeInTurn(allowed, queue, size)
	slices.SortStableFunc(block, func(a, b *Vertex) int { return cmp.Compare(places[a.Author], places[b.Author]) })
	return block
}

// compareRatios compares a/b with c/d exactly.
func compareRatios(a, b, c, d uint64) int {
	leftHigh, leftLow := bits.Mul64(a, d)
	rightHigh, rightLow := bits.Mul64(c, b)
	return cmp.Or(cmp.Compare(leftHigh, rightHigh), cmp.Compare(leftLow, rightLow))
}
