package relay

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/stm"
)

// latecomerWait is how long a node that is over K blocks behind waits for further peers before it fetches.
// The first chain to arrive could otherwise be final before the next peer has connected.
const latecomerWait = 10 * time.Second

// stage is how far a catch-up has come.
type stage int

const (
	current  stage = iota // no peer is over K blocks ahead
	waiting               // for latecomers
	fetching              // latecomerWait has passed
)

// awaitsLatecomers reports whether none of a candidate may be fetched yet.
func (b *blocks) awaitsLatecomers(tx *stm.Tx, c *chainsync.Candidate) bool {
	return b.isFarAhead(tx, c) && b.stage.Get(tx) != fetching
}

func (b *blocks) isFarAhead(tx *stm.Tx, c *chainsync.Candidate) bool {
	return announcedHeight(tx, c) > b.selection(tx).Tip().BlockNo+chain.BlockNo(b.chain.K())
}

func (b *blocks) isFarBehind(tx *stm.Tx) bool {
	return slices.ContainsFunc(b.candidates.All(tx), func(c *chainsync.Candidate) bool { return b.isFarAhead(tx, c) })
}

// announcedHeight returns the height of a peer's chain. Only its word supports what exceeds the candidate.
func announcedHeight(tx *stm.Tx, c *chainsync.Candidate) chain.BlockNo {
	return max(c.Progress(tx).Tip.BlockNo, c.Fragment(tx).Tip().BlockNo)
}

// awaitLatecomers times the wait at the start of each catch-up.
func (b *blocks) awaitLatecomers(ctx context.Context) error {
	for {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			tx.Check(b.isFarBehind(tx))
			b.stage.Set(tx, waiting)
			return nil
		})
		if err != nil {
			return err
		}
		if err := env.Sleep(ctx, latecomerWait); err != nil {
			return err
		}
		if err := b.catchUp(ctx); err != nil {
			return err
		}
	}
}

// catchUp lets all chains be fetched until none is far ahead. Our tip must have moved too, or a
// peer whose sessions are shorter than the wait would never be asked for a body.
func (b *blocks) catchUp(ctx context.Context) error {
	began, err := stm.Query(ctx, func(tx *stm.Tx) chain.Tip {
		b.stage.Set(tx, fetching)
		return b.selection(tx).Tip()
	})
	if err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(b.selection(tx).Tip() != began && !b.isFarBehind(tx))
		b.stage.Set(tx, current)
		return nil
	})
}
