package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/origin"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/keepalive"
)

func TestPeerIsServedOnlyAfterItsHandshake(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		r.beside(n.acceptor.accept)
		peer := r.peer(n.cfg, "peer")
		open := func(protocol string) p2p.Conn {
			stream, err := peer.Open(r.ctx, n.cfg.Network.Self(), protocol)
			r.NoError(err)
			r.sleep(time.Second)
			return p2p.Conn{Peer: n.cfg.Network.Self(), Stream: stream}
		}
		open(keepalive.Protocol().ID())
		r.ErrorIs(r.reported(Served), ErrStranger)

		_, err := handshake.Propose(r.ctx, open(handshake.Protocol().ID()), handshakeConfig(r.genesis, n.cfg.Engine.Name))
		r.NoError(err)
		open(keepalive.Protocol().ID())
		r.NoError(r.reported(Served))
		open(blockfetch.Protocol().ID())
		r.ErrorContains(r.reported(Served), "unknown protocol")
		open(chainsync.Protocol().ID())
		r.ErrorContains(r.reported(Served), "unknown protocol")
	})
}

func TestDialEndsUnlessThePeerAcceptsTheHandshake(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		await := func() error { return n.greeter.awaitGreeting(r.ctx, "peer", time.Second) }
		r.ErrorIs(await(), p2p.ErrGone)
		r.peer(n.cfg, "peer")
		r.ErrorContains(await(), "no handshake within 1s")
		n.greeter.updateGreeting(r.ctx, "peer", func(g *greeting) { g.stranger = p2p.ErrProtocol })
		r.ErrorIs(await(), p2p.ErrProtocol)
		n.greeter.updateGreeting(r.ctx, "peer", func(g *greeting) { *g = greeting{accepted: true} })
		r.NoError(await())
	})
}

func TestSlownessBeforeAPeerIsIdentifiedIsUnproven(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		slow := func(protocol string) error {
			n.conduct.report(r.ctx, &p2p.Violation{Peer: p2p.PeerID(protocol), Protocol: protocol, Kind: p2p.Timeout, Err: errors.New("late")})
			return r.reported(Violated)
		}
		r.ErrorIs(slow(handshake.Protocol().Name), p2p.ErrUnproven)
		r.ErrorIs(slow(origin.Protocol().Name), p2p.ErrUnproven)
		r.ErrorIs(slow(memberProtocol().Name), p2p.ErrUnproven)
		r.ErrorIs(slow(validatorProtocol().Name), p2p.ErrUnproven)
		r.NotErrorIs(slow(keepalive.Protocol().Name), p2p.ErrUnproven)
	})
}

func TestRestoredNodeAdmitsNoPeerThatShowsNoOrigin(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		final := blockAfter(r.genesis.Tip(), 1, "ours")
		r.grow(n, final)
		r.peer(n.cfg, "peer")
		r.NoError(n.origins.check(r.ctx, "peer"), "a node that was never restored does not ask")
		r.NoError(origin.Origin{Era: 1, Height: 1, Hash: final.Header.Hash()}.Save(r.ctx, n.cfg.Store))
		r.Error(n.origins.check(r.ctx, "peer"))
	})
}

// parsingNetwork takes every address as it is.
type parsingNetwork struct{ Network }

func (n parsingNetwork) Transport() p2p.Network     { return n }
func (parsingNetwork) Rank(addrs []string) []string { return addrs }

func TestMalformedAddressIsNotLearned(t *testing.T) {
	runRig(t, func(r *rig) {
		learns := func(addr string, options ...option) bool {
			n := r.open(append(options, func(c *settings) { c.Targets.Known = 16 })...)
			r.NoError(n.Learn(r.ctx, addr))
			return len(rigQuery(r, n.Known)) > 0
		}
		r.True(learns("host/peer"))
		r.False(learns("host\n/peer"))
		parsing := func(c *settings) { c.Network = parsingNetwork{c.Network} }
		r.True(learns(strings.Repeat("p", learnedBytesMax), parsing))
		r.False(learns(strings.Repeat("p", learnedBytesMax+1), parsing))
	})
}

func TestNodeWarnsOfItsOwnClock(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		for member := range uint64(3) {
			r.NoError(r.reported(Disagreed), "%d clocks are no majority", member)
			peer := p2p.PeerID(fmt.Sprint("member", member))
			r.peer(n.cfg, peer, answering(clockProtocol(), func(clockMessage) clockMessage {
				return clockMessage{UnixMilli: env.Now(r.ctx).Add(time.Minute).UnixMilli()}
			}))
			r.prove(n, peer, member)
			r.beside(func(ctx context.Context) error { return n.clockReader.watchClock(ctx, peer) })
			r.sleep(time.Second)
		}
		r.ErrorContains(r.reported(Disagreed), "this node's clock is off")
	})
}
