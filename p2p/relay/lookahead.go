package relay

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// ErrLookahead ends a session whose peer may have a better chain that this node will not fetch. The node
// has read as many headers beyond its own tip as it may, and they do not beat its chain.
var ErrLookahead = errors.New("relay: the peer's chain is too long to compare")

// lookahead returns how many headers are read beyond the tip.
func (b *blocks) lookahead() int { return b.chain.K() + 64 }

// checkLookahead returns ErrLookahead or nil.
func (b *blocks) checkLookahead(tx *stm.Tx, peer p2p.PeerID) error {
	ours := b.selection(tx)
	theirs, _ := b.candidates.Of(tx, peer)
	if theirs.Tip().BlockNo < ours.Tip().BlockNo+chain.BlockNo(b.lookahead()) || b.chain.BetterChain(theirs, ours) {
		return nil
	}
	return fmt.Errorf("%w: that of %s is no better than ours up to block %d, and the limit is %d beyond our block %d; "+
		"if it is better further on, sync again from an empty store", ErrLookahead, peer, theirs.Tip().BlockNo, b.lookahead(), ours.Tip().BlockNo)
}
