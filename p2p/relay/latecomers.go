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

// catchUp follows the trusted peers, or the public ones. Each kind has its own wait. Otherwise a public peer
// could use up the wait for trusted ones, and prevent every later one, only by announcing a high tip.
type catchUp struct {
	blocks  *blocks
	trusted bool
	stage   *stm.Var[stage]
}

// awaitsLatecomers reports whether none of a candidate may be fetched yet.
func (b *blocks) awaitsLatecomers(tx *stm.Tx, c *chainsync.Candidate) bool {
	return slices.ContainsFunc(b.catchUps, func(u catchUp) bool { return u.covers(tx, c) && u.stage.Get(tx) != fetching })
}

func (b *blocks) isCatchingUp(tx *stm.Tx) bool {
	return slices.ContainsFunc(b.catchUps, func(u catchUp) bool { return u.stage.Get(tx) != current })
}

func (b *blocks) isFarAhead(tx *stm.Tx, c *chainsync.Candidate) bool {
	return announcedHeight(tx, c) > b.selection(tx).Tip().BlockNo+chain.BlockNo(b.chain.K())
}

// announcedHeight returns the height of a peer's chain. Only its word supports what exceeds the candidate.
func announcedHeight(tx *stm.Tx, c *chainsync.Candidate) chain.BlockNo {
	return max(c.Progress(tx).Tip.BlockNo, c.Fragment(tx).Tip().BlockNo)
}

// covers reports whether a candidate is far ahead, and its peer is of this kind.
func (u catchUp) covers(tx *stm.Tx, c *chainsync.Candidate) bool {
	return u.blocks.isFarAhead(tx, c) && u.blocks.isEssential(tx, c.Peer()) == u.trusted
}

func (u catchUp) isFarBehind(tx *stm.Tx) bool {
	return slices.ContainsFunc(u.blocks.candidates.All(tx), func(c *chainsync.Candidate) bool { return u.covers(tx, c) })
}

// run times the wait at the start of each catch-up.
func (u catchUp) run(ctx context.Context) error {
	for {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			tx.Check(u.isFarBehind(tx))
			u.stage.Set(tx, waiting)
			return nil
		})
		if err != nil {
			return err
		}
		if err := env.Sleep(ctx, latecomerWait); err != nil {
			return err
		}
		if err := u.fetch(ctx); err != nil {
			return err
		}
	}
}

// fetch lets the chains of this kind be fetched until none is far ahead. Our tip must have moved too, or a
// peer whose sessions are shorter than the wait would never be asked for a body.
func (u catchUp) fetch(ctx context.Context) error {
	began, err := stm.Query(ctx, func(tx *stm.Tx) chain.Tip {
		u.stage.Set(tx, fetching)
		return u.blocks.selection(tx).Tip()
	})
	if err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(u.blocks.selection(tx).Tip() != began && !u.isFarBehind(tx))
		u.stage.Set(tx, current)
		return nil
	})
}
