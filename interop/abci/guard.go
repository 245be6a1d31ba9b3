package abci

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/stm"
)

// openGuard refuses a store that is older than Config.GenerationFile says, unless Config.VoteFrom lies
// beyond that store or Config.Era is new. Without such a file it returns nil.
func (n *Node) openGuard(ctx context.Context) (*process.Guard, error) {
	newEra, err := n.beginEra(ctx)
	if err != nil || n.config.GenerationFile == "" {
		return nil, err
	}
	c := process.GuardConfig{
		File: n.config.GenerationFile, Store: n.config.Store, Key: process.ValidatorKey(n.config.Key.Public()),
		Due: n.mayVote, // a full node may start from any copy
		Report: func(ctx context.Context, err error) {
			n.diagnose(ctx, func(tx *stm.Tx) { process.Publish(tx, n.health, process.UnguardedKind, process.Unguarded(err)) })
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
	tip, _, err := n.loadTip()
	if err != nil {
		return nil, err
	}
	if n.config.VoteFrom <= tip.Decision {
		return nil, fmt.Errorf("%w; put back the store that the node last ran with, or start with VoteFrom (--vote-from) well above "+
			"the network's last decision; if all nodes go back to copies of one height, start each with the same new Era (--era)", stale)
	}
	// The host stores VoteFrom too, but only after the guard has made this store the newest.
	self := n.config.Key.Public()
	if err := host.Abstain(ctx, n.config.Protocol, n.config.Store, consensus.ID(self[:]), n.config.VoteFrom); err != nil {
		return nil, err
	}
	return process.ReplaceGuard(ctx, c)
}

// mayVote reports whether the node's key is a validator of the last block or of the next two.
func (n *Node) mayVote(ctx context.Context) bool {
	s, key := n.state.Load(ctx), n.config.Key.Public()
	return max(s.Last.power(key), s.Validators.power(key), s.Next.power(key)) > 0
}
