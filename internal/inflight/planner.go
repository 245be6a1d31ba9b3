package inflight

import (
	"encoding/binary"
	"slices"

	"github.com/synodkit/synod/chain"
)

const (
	// outstandingShares bounds what a member has in flight, so that no batch expires while it waits.
	outstandingShares = 3
	// A member without a batch in so many blocks owns no group, until it has one again.
	absentBlocks = 3
	// graceBlocks lets a transaction reach its owner.
	graceBlocks = 2
)

// Planner divides the pending transactions and the room of each block among the members. The zero
// value is ready to use.
type Planner struct {
	Tracker

	missed      map[string]int // by member, the blocks since its last batch
	share       int            // of this member in a block, as last computed
	spent       int            // of the share; an excess counts against the next blocks
	outstanding int
}

// Limits bound what a [Planner] picks. All must be positive.
type Limits struct {
	Batch, Block int // in bytes
	Count        int // of the transactions in a batch
}

// HasRoom reports whether the member may propose more before the next block.
func (p *Planner) HasRoom() bool { return p.share == 0 || p.room() > 0 }

func (p *Planner) room() int { return min(p.share-p.spent, outstandingShares*p.share-p.outstanding) }

// Plan returns the indexes of the candidates for a batch of members[self], and overwrites their ranks.
// All members must list each other in the same order.
func (p *Planner) Plan(pending []Candidate, members []string, self int, l Limits) []int {
	ranks, count := p.ranks(members, self)
	backlog, groups := make([]int, count), map[string]uint{} // a rank also identifies the owner
	for i := range pending {
		c := &pending[i]
		rank, known := groups[c.Group]
		if c.Private {
			rank, c.Group = 0, "private/"+c.Group
		} else if !known {
			draw := chain.HashOf([]byte(c.Group))
			rank = ranks[(int(binary.BigEndian.Uint16(draw[:]))+self)%len(members)]
			groups[c.Group] = rank
		}
		c.Rank = rank
		backlog[rank] += c.Bytes
	}
	p.share = max(min(fairShare(backlog[1:], l), l.Batch), 1)
	for i, c := range pending { // an owner that works at half its pace is left alone
		pending[i].grace = graceBlocks + uint64(2*backlog[c.Rank]/p.share)
	}
	picked, size := p.take(pending, p.room(), l)
	p.spent, p.outstanding = p.spent+size, p.outstanding+size
	return picked
}

// ranks maps this member's rank among all members to its rank among those that are present, and
// returns how many these are.
func (p *Planner) ranks(members []string, self int) (ranks []uint, present int) {
	ranks, present = make([]uint, len(members)), 1
	for rank := 1; rank < len(members); rank++ {
		if p.missed[members[(self+len(members)-rank)%len(members)]] < absentBlocks {
			present++
		}
		ranks[rank] = uint(present - 1)
	}
	return ranks, present
}

// fairShare returns a member's max-min fair part of a block, given what the others have to propose.
func fairShare(others []int, l Limits) int {
	room := l.Block
	for i, backlog := range slices.Sorted(slices.Values(others)) {
		room -= min(backlog, l.Batch, room/(len(others)-i+1))
	}
	return room
}

// Decided notes a block and the authors of its batches. Call Ordered for its transactions first.
func (p *Planner) Decided(members, authors []string) {
	missed := make(map[string]int, len(members))
	for _, member := range members {
		missed[member] = min(p.missed[member]+1, absentBlocks)
	}
	for _, author := range authors {
		delete(missed, author)
	}
	p.missed, p.spent, p.outstanding = missed, max(p.spent-p.share, 0), p.advance()
}

// Discarded notes that all undecided batches are lost. Transactions keep their age, so substitutes
// step in even if that happens after every block.
func (p *Planner) Discarded() {
	for id := range p.known {
		p.Ordered(id)
	}
	p.spent, p.outstanding = 0, 0
}
