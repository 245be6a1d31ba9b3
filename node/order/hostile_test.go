package order_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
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

func (w *network) puppet(ctx context.Context, table sides) (*puppet, error) {
	at, err := w.net.Join(ctx, evil, simnet.NodeConfig{})
	g := w.core.Genesis
	shake := handshake.Config{Network: g.Network, Genesis: g.Hash(), Versions: []uint16{4}}
	return &puppet{at, shake, table}, err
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
func (w *network) accused(ctx context.Context, reason string) error {
	who := []int{0, 1, 2}
	ctx, cancel := env.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	tip, err := stm.Query(ctx, func(tx *stm.Tx) (number uint64) {
		for _, i := range who {
			n := w.nodes[i].Get(tx)
			tx.Check(n != nil && len(n.Violations(tx)) > 0)
			number = max(number, uint64(n.Tip(tx).BlockNo))
		}
		return number
	})
	if err != nil {
		return fmt.Errorf("nobody is accused: %w", err)
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		first := w.nodes[who[0]].Get(tx).Tip(tx)
		for _, i := range who {
			n := w.nodes[i].Get(tx)
			for _, v := range n.Violations(tx) {
				if v.Peer != evil || !strings.Contains(v.Error(), reason) {
					return fmt.Errorf("accused instead: %w", v)
				}
			}
			tx.Check(uint64(n.Tip(tx).BlockNo) > tip+3 && n.Tip(tx) == first)
		}
		return nil
	})
}

// besiege runs nodes 0 to 2 of a network of four members, and a peer that is connected to all of them and has the last member's key, if it wants it.
func besiege(t *testing.T, agree agreeing, table func(ctx context.Context, w *network) sides, act func(ctx context.Context, p *puppet) error, found func(ctx context.Context, w *network) error) {
	for seed := range uint64(long.N(1, 50)) {
		r := sim.Run(seed, func(ctx context.Context) error {
			w, err := newNetwork(ctx, 4, agree)
			if err != nil {
				return err
			}
			err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				p, err := w.puppet(ctx, table(ctx, w))
				if err != nil {
					return err
				}
				for i := range 3 {
					s.Go("node", func(ctx context.Context) error { return w.live(ctx, i) })
				}
				s.Go("puppet", func(ctx context.Context) error { return p.answer(ctx, s) })
				if err := w.reach(ctx, 2, 0, 1, 2); err != nil {
					return err
				}
				for i := range 3 {
					if _, err := p.at.Connect(ctx, string(nameOf(i))); err != nil {
						return err
					}
				}
				if act != nil {
					s.Go("attack", func(ctx context.Context) error { _ = act(ctx, p); return nil })
				}
				if err := found(ctx, w); err != nil {
					return err
				}
				return errDone
			})
			if errors.Is(err, errDone) {
				return nil
			}
			return err
		})
		require.NoError(t, r.Err, "seed %d", seed)
	}
}

// badgeOf is what member i shows if it has that name.
func (w *network) badgeOf(i int, name p2p.PeerID) order.Badge {
	d := sign.Domain{Kind: "member", Version: 1, Genesis: w.core.Genesis.Hash()}
	return order.Badge{Member: uint16(i), Signature: d.Sign(keyOf(i), []byte(name))}
}

// TestHostileRaft: who is no member says nothing under Raft, hears nothing, and gives no blocks, whatever it claims; a member that talks nonsense is found out too.
func TestHostileRaft(t *testing.T) {
	posts := func(badge func(w *network, q order.Who) order.Badge, said ...[]byte) func(context.Context, *network) sides {
		return func(_ context.Context, w *network) sides {
			return sides{order.Owed.Protocol().ID(): func(ctx context.Context, c p2p.Conn) error {
				return order.Owed.Serve(ctx, c, func(_ context.Context, q order.Who) (order.Post, error) {
					return order.Post{Badge: badge(w, q), Messages: said}, nil
				})
			}}
		}
	}
	quiet := func(context.Context, *network) sides { return nil }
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
		table  func(ctx context.Context, w *network) sides
		act    func(ctx context.Context, p *puppet) error
		reason string
	}{
		{"votes as another, by its badge", posts(func(w *network, _ order.Who) order.Badge { return w.badgeOf(3, nameOf(3)) }), nil, sign.ErrSignature.Error()},
		{"gives back the badge that it was shown", posts(func(_ *network, q order.Who) order.Badge { return q.Badge }), nil, order.ErrMember.Error()},
		{"is no member", posts(func(*network, order.Who) order.Badge { return order.Badge{Member: 4} }), nil, order.ErrMember.Error()},
		{"drains another's messages", quiet, asks(order.Who{Badge: order.Badge{Member: 3}}), sign.ErrSignature.Error()},
		{"a member says what is no message", posts(func(w *network, _ order.Who) order.Badge { return w.badgeOf(3, evil) }, []byte{0xff}), nil, "canon"},
		{"gives blocks", func(context.Context, *network) sides {
			return sides{order.Blocks.Protocol().ID(): func(ctx context.Context, c p2p.Conn) error {
				return order.Blocks.Serve(ctx, c, func(context.Context, order.Since) (order.Run, error) {
					return order.Run{Badge: order.Badge{Member: 3}, Blocks: [][]byte{{1}}}, nil
				})
			}}
		}, nil, sign.ErrSignature.Error()},
	} {
		t.Run(tc.name, func(t *testing.T) {
			besiege(t, order.Raft, tc.table, tc.act, func(ctx context.Context, w *network) error { return w.accused(ctx, tc.reason) })
		})
	}
}
