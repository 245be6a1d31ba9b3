package service

import (
	"context"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// newHost completes the configuration of a host, and makes it.
func (g *group) newHost(ctx context.Context, c host.Config) (*host.Replica, error) {
	c.Self, c.Pace = consensus.ID(g.self), consensus.Pacemaker{First: g.config.Timeout, Ratio: 1.5, Max: serveTimeoutsMax * g.config.Timeout}
	if c.Versions, c.PruneTo = g.config.Rules, g.pruneTo; g.config.Tune != nil {
		g.config.Tune(&c)
	}
	set(ctx, g.signer, statementSigner{c.Sign, c.Verify})
	return g.config.Protocol.New(c)
}

// runHost runs a host and its sessions, with one more task beside them.
func (g *group) runHost(ctx context.Context, h *host.Replica, name string, task func(context.Context) error) error {
	set(ctx, g.host, h)
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("sessions", func(ctx context.Context) error { return g.config.Node.router.ServePeers(ctx, h, g.admits) })
		s.Go(name, task)
		return fromHost(h.Run(ctx))
	})
}

// admits reports whether the host may have sessions with a peer.
func (g *group) admits(tx *stm.Tx, peer ID) bool {
	_, ok := findAddress(g.contacts.Get(tx), peer)
	return ok && !g.identity.Get(tx).fenced() && !g.quota.paused.Get(tx)
}
