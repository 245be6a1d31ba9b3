package node_test

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// publicPeerFate is what a node that makes no blocks has done with a public peer.
type publicPeerFate struct {
	violation          *p2p.Violation // the first in any event
	refused, connected bool
}

// fateOfPublicPeer connects a puppet to such a node, and lets it act.
func fateOfPublicPeer(t *testing.T, wrap func(node.Network) node.Network, act func(context.Context, *puppet) error) (fate publicPeerFate) {
	report := sim.Run(1, func(ctx context.Context) error {
		w := newWorld(ctx, 1)
		return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			cfg, err := w.config(ctx, 0)
			if err != nil {
				return err
			}
			mute(&cfg)
			cfg.Network = wrap(cfg.Network)
			cfg.Trace.Peer = func(_ context.Context, e node.PeerEvent) {
				if fate.violation == nil {
					fate.violation, _ = errors.AsType[*p2p.Violation](e.Err)
				}
			}
			if _, err := node.Start(ctx, s, cfg); err != nil {
				return err
			}
			p, err := w.puppet(ctx, nil)
			if err != nil {
				return err
			}
			s.Go("puppet", func(ctx context.Context) error { return p.answer(ctx, s) })
			if err := errors.Join(p.greet(ctx), act(ctx, p)); err != nil {
				return err
			}
			return stm.Do(ctx, func(tx *stm.Tx) error {
				fate.refused = cfg.Peers.Refused(tx, evil)
				fate.connected = len(p.at.Connected(tx)) > 0
				return nil
			})
		})
	})
	require.NoError(t, report.Err)
	require.NotNil(t, fate.violation)
	return fate
}

func TestQuietHourCostsAPublicPeerNothing(t *testing.T) {
	fate := fateOfPublicPeer(t, func(n node.Network) node.Network { return n }, func(ctx context.Context, _ *puppet) error {
		return env.Sleep(ctx, 70*time.Minute)
	})
	assert.Equal(t, p2p.Timeout, fate.violation.Kind)
	assert.False(t, fate.refused)
	assert.True(t, fate.connected)
}

// unreadPongs is the network of a node whose answers to pings find no room.
type unreadPongs struct{ node.Network }

func (n unreadPongs) Accept(ctx context.Context) (p2p.Incoming, error) {
	in, err := n.Network.Accept(ctx)
	if in.Protocol == keepalive.Protocol().ID() {
		in.Stream = unreadStream{in.Stream}
	}
	return in, err
}

type unreadStream struct{ p2p.Stream }

func (unreadStream) Write([]byte) (int, error) { return 0, os.ErrDeadlineExceeded }

func TestSlowReaderIsDisconnectedButNotRefused(t *testing.T) {
	fate := fateOfPublicPeer(t, func(n node.Network) node.Network { return unreadPongs{n} }, func(ctx context.Context, p *puppet) error {
		c, err := p.open(ctx, keepalive.Protocol().ID())
		if err != nil {
			return err
		}
		_ = keepalive.Ping(ctx, c, keepalive.Config{}) // the node ends the session
		return env.Sleep(ctx, time.Second)
	})
	assert.Equal(t, p2p.Stalled, fate.violation.Kind)
	assert.False(t, fate.refused)
	assert.False(t, fate.connected)
}
