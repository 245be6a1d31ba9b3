package inflight

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/synodkit/synod/chain"
)

// drawsMax bounds the search for an owner that is present. The member itself owns what is left.
const drawsMax = 32

// Stake is what a member is entitled to.
type Stake struct {
	Weight uint64 // must be positive
	Batch  int    // the most bytes in one of its batches
}

// owner is a member that is present.
type owner struct {
	Stake
	rank    uint // of this member for the owner's groups
	backlog int  // the bytes of those groups
}

// owners assigns groups to the members that are present.
type owners struct {
	present []owner  // this member, and then those before it in the ring of all members
	of      []int    // by member, the index of the first present one from it on
	absent  []bool   // by member
	ends    []uint64 // by member, the sum of the weights up to and with it; nil if weights do not count
}

func (p *Planner) owners(members []string, self int, l Limits) *owners {
	n := len(members)
	o := &owners{of: make([]int, n), absent: make([]bool, n)}
	var total uint64
	for distance := range n {
		member, stake := (self+n-distance)%n, Stake{1, l.Batch}
		if l.Stakes != nil {
			stake = l.Stakes[member]
		}
		o.absent[member] = member != self && p.missed[members[member]] >= absentBlocks
		if !o.absent[member] {
			o.present = append(o.present, owner{Stake: stake})
			total += stake.Weight
		}
		o.of[member] = len(o.present) - 1
	}
	// A rank counts the weight between the owner and this member, so light members delay no substitute.
	var between uint64
	for i := 1; i < len(o.present); i++ {
		o.present[i].rank = 1 + uint(scale(len(o.present), between, total))
		between += o.present[i].Weight
	}
	var sum uint64
	for _, stake := range l.Stakes {
		sum += stake.Weight
		o.ends = append(o.ends, sum)
	}
	return o
}

// find returns the owner of a group.
func (o *owners) find(group string) *owner {
	n, draw := len(o.of), chain.HashOf([]byte(group))
	if o.ends == nil {
		return &o.present[o.of[(n-int(binary.BigEndian.Uint16(draw[:]))%n)%n]]
	}
	for range drawsMax { // the next in the ring would inherit an absent member's groups at any weight
		ticket, _ := bits.Mul64(binary.BigEndian.Uint64(draw[:]), o.ends[n-1])
		if member, _ := slices.BinarySearch(o.ends, ticket+1); !o.absent[member] {
			return &o.present[o.of[member]]
		}
		draw = chain.HashOf(draw[:])
	}
	return &o.present[0]
}

// fairShare returns this member's weighted max-min fair part of a block, given the others' backlogs.
func (o *owners) fairShare(room int) int {
	var total uint64
	for _, m := range o.present {
		total += m.Weight
	}
	demand := func(m owner) int { return min(m.backlog, m.Batch) }
	perWeight := func(m owner) float64 { return float64(demand(m)) / float64(m.Weight) }
	others := slices.Clone(o.present[1:])
	slices.SortStableFunc(others, func(a, b owner) int { return cmp.Compare(perWeight(a), perWeight(b)) })
	for _, m := range others {
		room -= min(demand(m), scale(room, m.Weight, total))
		total -= m.Weight
	}
	return room
}

// scale returns n*part/total, rounded down. part must not exceed total.
func scale(n int, part, total uint64) int {
	high, low := bits.Mul64(uint64(n), part)
	scaled, _ := bits.Div64(high, low, total)
	return int(scaled)
}
