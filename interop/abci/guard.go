package abci

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/process"
)

// storeGuard keeps a validator from voting with an older copy of its store, and begins a new era.
type storeGuard struct {
	config   *Config
	identity *storeIdentity
	view     *chainView
	monitor  *monitor
}

// open refuses a store that is older than Config.GenerationFile says, unless Config.VoteFrom lies
// beyond that store or Config.Era is new. Without such a file it returns nil.
func (g *storeGuard) open(ctx context.Context) (*process.Guard, error) {
	newEra, err := g.beginEra(ctx)
	if err != nil || g.config.GenerationFile == "" {
		return nil, err
	}
	c := process.GuardConfig{
		File: g.config.GenerationFile, Store: g.config.Store, Key: process.ValidatorKey(g.config.Key.Public()),
		Due: g.mayVote, // a full node may start from any copy
		Report: func(ctx context.Context, err error) {
			g.monitor.publish(ctx, process.UnguardedKind, process.Unguarded(err))
		},
	}
	guard, stale := process.OpenGuard(ctx, c)
	if !errors.Is(stale, process.ErrStale) {
		return guard, stale
	}
	c.Due = nil // the next start must accept this store, although the key may have no power in it yet
	if newEra {
		return process.ReplaceGuard(ctx, c)
	}
	tip, _, err := g.identity.loadTip()
	if err != nil {
		return nil, err
	}
	if g.config.VoteFrom <= tip.Decision {
		return nil, fmt.Errorf("%w; put back the store that the node last ran with, or start with VoteFrom (--vote-from) well above "+
			"the network's last decision; if all nodes go back to copies of one height, start each with the same new Era (--era)", stale)
	}
	// The host stores VoteFrom too, but only after the guard has made this store the newest.
	self := g.config.Key.Public()
	if err := host.Abstain(ctx, g.config.Protocol, g.config.Store, consensus.ID(self[:]), g.config.VoteFrom); err != nil {
		return nil, err
	}
	return process.ReplaceGuard(ctx, c)
}

// mayVote reports whether the node's key is a validator of the last block or of the next two.
func (g *storeGuard) mayVote(ctx context.Context) bool {
	s, key := g.view.Load(ctx), g.config.Key.Public()
	return max(s.Last.power(key), s.Validators.power(key), s.Next.power(key)) > 0
}
