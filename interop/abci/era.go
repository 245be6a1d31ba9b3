package abci

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/process"
)

// beginEra moves the store into Config.Era. It reports whether the generation file has yet to learn of
// that era, in which case an older store is no mistake.
func (g *storeGuard) beginEra(ctx context.Context) (unused bool, _ error) {
	c := g.config
	if c.Era == 0 {
		return false, nil
	}
	stored, err1 := host.StoredEra(c.Store)
	used, _, err2 := process.UsedEra(ctx, c.GenerationFile)
	if err := errors.Join(err1, err2); err != nil {
		return false, err
	}
	switch {
	case c.Era <= stored:
		return c.Era == stored && c.Era > used, nil
	case c.Era <= used:
		return false, fmt.Errorf("%w: Era (--era) is %d, and this node has already run in era %d", host.ErrEra, c.Era, used)
	}
	self := c.Key.Public()
	_, err := host.Recover(ctx, c.Protocol, host.RecoverConfig{Store: c.Store, Self: consensus.ID(self[:]), Restart: true, Era: c.Era})
	if err != nil {
		return false, err
	}
	return true, g.saveOrigin(ctx)
}

// mayBeAbandoned reports whether a vote may be for a block that a restart of all nodes has lost. Such a
// vote states no era, and would displace its signer's new ones. All lost blocks are older than this
// process, so the vote for an older block waits until the node has that block.
func (vt *voting) mayBeAbandoned(ctx context.Context, s state, v vote) bool {
	if v.Block.Time > vt.startedAt.Load(ctx) || v.Block.Height < s.Height || v.Block == s.lastID() {
		return false
	}
	era, err := host.StoredEra(vt.config.Store)
	return era > 0 || err != nil
}

// withEraOf dates an era by its second block. A faulty proposer can date the first before the lost blocks,
// since the wait for a stale block passes while the validators start one by one.
func (e stateExtra) withEraOf(b block) stateExtra {
	if b.Extra != nil && b.Extra.Era > e.Era {
		e.Era = b.Extra.Era
		e.EraTime = math.MaxInt64
	} else if e.EraTime == math.MaxInt64 {
		e.EraTime = b.Time
	}
	return e
}

// checkEra makes a block wait that states an era which this node has not reached.
func (a *adapter) checkEra(s state, b block) error {
	if b.Extra == nil || b.Extra.Era <= s.Extra.Era {
		return nil
	}
	era, err := host.StoredEra(a.config.Store)
	if err != nil {
		return fmt.Errorf("%w: %w", host.ErrLocal, err)
	}
	if b.Extra.Era > era {
		return &host.Later{Wait: retryPause}
	}
	return nil
}
