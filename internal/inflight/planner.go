package inflight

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

	// Stakes, if set, has an entry for each member. Groups and the room of a block are then divided by
	// weight, and otherwise equally.
	Stakes []Stake
}

// HasRoom reports whether the member may propose more before the next block.
func (p *Planner) HasRoom() bool { return p.share == 0 || p.room() > 0 }

func (p *Planner) room() int { return min(p.share-p.spent, outstandingShares*p.share-p.outstanding) }

// Plan returns the indexes of the candidates for a batch of members[self], and overwrites their ranks.
// All members must list each other in the same order.
func (p *Planner) Plan(pending []Candidate, members []string, self int, l Limits) []int {
	owners := p.owners(members, self, l)
	groups, ownerOf := map[string]*owner{}, make([]*owner, len(pending))
	for i := range pending {
		c := &pending[i]
		o, known := groups[c.Group]
		if c.Private {
			o, c.Group = &owners.present[0], "private/"+c.Group
		} else if !known {
			o = owners.find(c.Group)
			groups[c.Group] = o
		}
		c.Rank = o.rank
		if c.Bytes > o.Batch { // whoever has the room takes it
			c.Rank = 0
		}
		o.backlog += c.Bytes
		ownerOf[i] = o
	}
	p.share = max(min(owners.fairShare(l.Block), l.Batch), 1)
	for i, o := range ownerOf { // an owner that works at half its pace is left alone
		pending[i].grace = graceBlocks + uint64(2*o.backlog/p.share)
	}
	picked, size := p.take(pending, p.room(), l)
	p.spent, p.outstanding = p.spent+size, p.outstanding+size
	return picked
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
