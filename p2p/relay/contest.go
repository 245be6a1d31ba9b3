package relay

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/stm"
)

// contest sums up the rivals that count during a catch-up, so that a candidate is compared with two
// chains, however many peers are dialled. It is zero at all other times.
type contest struct {
	unread []*chainsync.Candidate // have further headers to send, so nothing beats them yet
	shared chain.Fragment         // the prefix that those have in common
	best   *chainsync.Candidate   // of the others, or nil
}

// contest chooses the best rival in one pass, so chains that beat each other in a circle stop nothing.
func (b *blocks) contest(tx *stm.Tx) (field contest) {
	if !b.isCatchingUp(tx) {
		return field
	}
	for _, r := range b.rivals.Get(tx) {
		repeatsBest := field.best != nil && isSame(tx, r.Candidate, field.best) // the usual case, which spares a comparison
		if repeatsBest || !b.counts(tx, r) {
			continue
		}
		if !b.isRead(tx, r.Candidate) {
			field.addUnread(tx, r.Candidate)
		} else if field.best == nil || b.beats(tx, r.Candidate, field.best) {
			field.best = r.Candidate
		}
	}
	return field
}

// isSame reports whether two peers have sent and announced the same.
func isSame(tx *stm.Tx, x, y *chainsync.Candidate) bool {
	return x.Fragment(tx).Tip() == y.Fragment(tx).Tip() && x.Progress(tx) == y.Progress(tx)
}

func (field *contest) addUnread(tx *stm.Tx, c *chainsync.Candidate) {
	theirs := c.Fragment(tx)
	field.unread = append(field.unread, c)
	if len(field.unread) == 1 {
		field.shared = theirs
	} else if fork, meet := field.shared.Intersect(theirs); meet {
		field.shared, _ = field.shared.RollbackTo(fork)
	}
}

// allowedHeight returns how far a candidate may be fetched, so that it makes nothing final against a
// rival that it has not beaten.
func (b *blocks) allowedHeight(tx *stm.Tx, field contest, c *chainsync.Candidate) chain.BlockNo {
	mine := c.Fragment(tx)
	height := mine.Tip().BlockNo
	if len(field.unread) > 0 {
		height = b.heightPastFork(mine, field.shared)
	}
	if field.best == nil {
		return height
	}
	if last := b.heightPastFork(mine, field.best.Fragment(tx)); last < height && !b.beats(tx, c, field.best) {
		return last
	}
	return height
}

// heightPastFork returns the height of a chain, but at most K blocks past its fork with another.
func (b *blocks) heightPastFork(mine, other chain.Fragment) chain.BlockNo {
	fork, meet := mine.Intersect(other)
	if !meet {
		return mine.Tip().BlockNo
	}
	lastShared, _ := mine.Index(fork)
	return min(mine.Tip().BlockNo, mine.Anchor().BlockNo+chain.BlockNo(lastShared+1+b.chain.K()))
}
