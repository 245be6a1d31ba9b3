package relay

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/stm"
)

// progressPause is the time between checks. The next session reads the same headers, so this limits their cost.
const progressPause = 30 * time.Second

// standing is what a check finds.
type standing struct {
	shared   chain.Tip // the newest block of our chain that the peer has too; a producer's tip would move by itself
	declined bool      // the peer has just refused to send bodies of its better chain
}

// watchProgress returns why a peer's chain will not be fetched, or the error of ctx.
func (b *blocks) watchProgress(ctx context.Context, peer p2p.PeerID) error {
	var before standing
	for {
		if err := env.Sleep(ctx, progressPause); err != nil {
			return err
		}
		now, err := stm.Atomically(ctx, func(tx *stm.Tx) (standing, error) {
			return standing{b.sharedTip(tx, peer), b.declines(tx, peer)}, b.checkLookahead(tx, peer)
		})
		if err != nil {
			return err
		}
		if now.declined && now == before { // a correct peer also declines for a moment, after it has switched
			return fmt.Errorf("%w: peer %s declines to send the blocks that it has announced, and this node stays at block %d of that chain",
				chainsel.ErrNotFound, peer, now.shared.BlockNo)
		}
		before = now
	}
}

// sharedTip returns the newest selected block that is on a peer's chain, or our final block if there is none.
func (b *blocks) sharedTip(tx *stm.Tx, peer p2p.PeerID) chain.Tip {
	ours := b.selection(tx)
	theirs, _ := b.candidates.Of(tx, peer)
	fork, meet := theirs.Intersect(ours)
	if !meet {
		return ours.Anchor()
	}
	shared, _ := ours.RollbackTo(fork)
	return shared.Tip()
}

func (b *blocks) declines(tx *stm.Tx, peer p2p.PeerID) bool {
	theirs, _ := b.candidates.Of(tx, peer)
	if !b.chain.BetterChain(theirs, b.selection(tx)) { // the usual case, which spares a look at all peers
		return false
	}
	return slices.ContainsFunc(b.bodies.Peers(tx), func(p blockfetch.Peer) bool {
		return p.ID == peer && p.Why == blockfetch.Declined
	})
}
