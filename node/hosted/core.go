package hosted

import (
	"cmp"
	"context"
	"math"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// completeCore completes the engine of a core without a network, which is that of package bftchain. The engine
// has no stake, no certificates and no attester, and reads no other clock.
func (a *adapter) completeCore(e *node.Engine, p host.Protocol) (err error) {
	_, traits := p.Describe()
	blocks, cfg := a.bftConfig(e, traits, nil)
	cfg.RequireState, cfg.Blame, cfg.Evidence = a.core.RequireState, a.core.Blame, a.core.Evidence
	cfg.Clock = nil
	cfg.RefuseSnapshot = nil // a node that keeps all blocks has no other way to catch up here
	e.Finality, e.NetworkTime = nil, false
	e.Run = func(ctx context.Context, t *node.Tree) error {
		blocks.chain = t
		if err := a.replica.SetHistory(ctx, nil, cmp.Or(t.Retention(), math.MaxInt)); err != nil {
			return err
		}
		a.started.Store(ctx, t)
		return a.replica.Run(ctx) // its sessions bring the identity
	}
	a.replica, err = p.New(cfg)
	a.core.Replica = a.replica
	a.core.Started = func(tx *stm.Tx) bool { return a.started.Get(tx) != nil }
	return err
}
