package order_test

import (
	"context"
	"errors"
	"testing"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

const evil p2p.PeerID = "evil"

// puppet is a peer that says what it likes: it answers what nodes open by its table, and shakes hands in order.
type puppet struct {
	at    *simnet.Node
	shake handshake.Config
	table sides
}

// sides are what answers each protocol, by identifier.
type sides = map[string]func(ctx context.Context, c p2p.Conn) error

// puppet starts a puppet on a machine of its own.
func (w *cluster) puppet(table sides) *puppet {
	at, err := w.Net.Join(w.Ctx, evil, simnet.NodeConfig{})
	w.NoError(err)
	p := &puppet{at, handshake.Config{Network: w.Genesis.Network, Genesis: w.Genesis.Hash(), Versions: []uint16{4}}, table}
	w.NoError(w.Add().Start(w.Ctx, func(ctx context.Context) error { return registry.Run(ctx, p.answer) }))
	return p
}

func (w *cluster) connect(p *puppet, to ...int) {
	for _, i := range to {
		_, err := p.at.Connect(w.Ctx, string(nameOf(i)))
		w.NoError(err)
	}
}

// answer answers until ctx ends. How a session ends is the nodes' business.
func (p *puppet) answer(ctx context.Context, s *registry.Scope) error {
	for {
		in, err := p.at.Accept(ctx)
		if err != nil {
			return err
		}
		c, say := p2p.Conn{Peer: in.Peer, Stream: in.Stream}, p.table[in.Protocol]
		switch in.Protocol {
		case handshake.Protocol().ID():
			say = func(ctx context.Context, c p2p.Conn) error { _, err := handshake.Answer(ctx, c, p.shake); return err }
		case keepalive.Protocol().ID():
			say = keepalive.Answer
		}
		if say == nil { // it waits, and nothing is due
			continue
		}
		s.Go("puppet", func(ctx context.Context) error { _ = say(ctx, c); return ctx.Err() })
	}
}

// open opens a protocol to a node that has accepted the puppet's handshake.
func (p *puppet) open(ctx context.Context, to p2p.PeerID, protocol string) (p2p.Conn, error) {
	for _, id := range []string{handshake.Protocol().ID(), protocol} {
		s, err := p.at.Open(ctx, to, id)
		c := p2p.Conn{Peer: to, Stream: s}
		if err != nil || id == protocol {
			return c, err
		}
		if _, err := handshake.Propose(ctx, c, p.shake); err != nil {
			return c, err
		}
	}
	return p2p.Conn{}, errors.New("unreachable")
}

// accused waits until nodes 0 to 2 have found evil out, for that reason alone, and have gone on since.
func (w *cluster) accused(reason string) {
	for i := range 3 {
		w.Await(i, "an accusation", func(tx *stm.Tx, n *core.Node) bool { return len(n.Violations(tx)) > 0 })
	}
	w.converge(w.Timeout, max(w.Height(0), w.Height(1), w.Height(2))+4, 0, 1, 2)
	for i := range 3 {
		for _, v := range nodetest.Query(w, w.Node(i).Violations) {
			w.Equal(evil, v.Peer, "accused instead: %v", v)
			w.ErrorContains(v, reason)
		}
	}
}

// besiege runs nodes 0 to 2 of a network of four members, and a peer that is connected to all of them and has the last member's key, if it wants it.
func besiege(t *testing.T, agree agreeing, table func(ctx context.Context, w *cluster) sides, act func(ctx context.Context, p *puppet) error, found func(w *cluster)) {
	simulateSeeds(t, long.N(1, 50), 4, agree, func(w *cluster) {
		p := w.puppet(table(w.Ctx, w))
		w.Start(0, 1, 2)
		w.Agree(2, 0, 1, 2)
		w.connect(p, 0, 1, 2)
		if act != nil {
			w.NoError(w.Add().Start(w.Ctx, func(ctx context.Context) error { _ = act(ctx, p); return nil }))
		}
		found(w)
	})
}

// badgeOf is what member i shows if it has that name.
func (w *cluster) badgeOf(i int, name p2p.PeerID) order.Badge {
	d := sign.Domain{Kind: "member", Version: 1, Genesis: w.Genesis.Hash()}
	return order.Badge{Member: uint16(i), Signature: d.Sign(keyOf(i), []byte(name))}
}

// TestHostileRaft: who is no member says nothing under Raft, hears nothing, and gives no blocks, whatever it claims; a member that talks nonsense is found out too.
func TestHostileRaft(t *testing.T) {
	posts := func(badge func(w *cluster, q order.Who) order.Badge, said ...[]byte) func(context.Context, *cluster) sides {
		return func(_ context.Context, w *cluster) sides {
			return sides{order.Owed.Protocol().ID(): func(ctx context.Context, c p2p.Conn) error {
				return order.Owed.Serve(ctx, c, func(_ context.Context, q order.Who) (order.Post, error) {
					return order.Post{Badge: badge(w, q), Messages: said}, nil
				})
			}}
		}
	}
	quiet := func(context.Context, *cluster) sides { return nil }
	asks := func(w order.Who) func(ctx context.Context, p *puppet) error {
		return func(ctx context.Context, p *puppet) error {
			for i := range 3 {
				c, err := p.open(ctx, nameOf(i), order.Owed.Protocol().ID())
				if err != nil {
					return err
				}
				if _, err := order.Owed.Start(ctx, c).Ask(w); err == nil {
					return errors.New("it was answered")
				}
			}
			return nil
		}
	}
	for _, tc := range []struct {
		name   string
		table  func(ctx context.Context, w *cluster) sides
		act    func(ctx context.Context, p *puppet) error
		reason string
	}{
		{"votes as another, by its badge", posts(func(w *cluster, _ order.Who) order.Badge { return w.badgeOf(3, nameOf(3)) }), nil, sign.ErrSignature.Error()},
		{"gives back the badge that it was shown", posts(func(_ *cluster, q order.Who) order.Badge { return q.Badge }), nil, order.ErrMember.Error()},
		{"is no member", posts(func(*cluster, order.Who) order.Badge { return order.Badge{Member: 4} }), nil, order.ErrMember.Error()},
		{"drains another's messages", quiet, asks(order.Who{Badge: order.Badge{Member: 3}}), sign.ErrSignature.Error()},
		{"a member says what is no message", posts(func(w *cluster, _ order.Who) order.Badge { return w.badgeOf(3, evil) }, []byte{0xff}), nil, "canon"},
		{"gives blocks", func(context.Context, *cluster) sides {
			return sides{order.Blocks.Protocol().ID(): func(ctx context.Context, c p2p.Conn) error {
				return order.Blocks.Serve(ctx, c, func(context.Context, order.Since) (order.Run, error) {
					return order.Run{Badge: order.Badge{Member: 3}, Blocks: [][]byte{{1}}}, nil
				})
			}}
		}, nil, sign.ErrSignature.Error()},
	} {
		t.Run(tc.name, func(t *testing.T) {
			besiege(t, order.Raft, tc.table, tc.act, func(w *cluster) { w.accused(tc.reason) })
		})
	}
}
