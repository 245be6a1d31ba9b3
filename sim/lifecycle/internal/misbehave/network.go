package misbehave

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
)

// repeats is how often a greedy peer repeats a request.
const repeats = 20

// Network is the network of a node with habits.
type Network struct {
	*simnet.Node
	habits    *Habits
	scope     *registry.Scope
	sleep     func(time.Duration)
	repeating bool // one request at a time, which bounds the work of a run
}

// Wrap gives habits to the node that runs in s.
func Wrap(ctx context.Context, s *registry.Scope, inner *simnet.Node, h *Habits) *Network {
	sleep := func(d time.Duration) { _ = env.Sleep(ctx, d) } // fails only when the node ends
	return &Network{Node: inner, habits: h, scope: s, sleep: sleep}
}

// Open implements p2p.Network.
func (n *Network) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	s, err := n.Node.Open(ctx, peer, protocol)
	if err != nil {
		return nil, err
	}
	return n.play(s, peer, Role{Protocol: protocol, Opener: true}), nil
}

// Accept implements p2p.Network.
func (n *Network) Accept(ctx context.Context) (p2p.Incoming, error) {
	in, err := n.Node.Accept(ctx)
	if err == nil {
		in.Stream = n.play(in.Stream, in.Peer, Role{Protocol: in.Protocol})
	}
	return in, err
}

func (n *Network) play(s p2p.Stream, peer p2p.PeerID, role Role) p2p.Stream {
	h := n.habits.of(role)
	if h.Kind == "" {
		return s
	}
	var spared, request []byte
	frames := 0
	return Rewrite(s, func(tag byte, body []byte) ([]byte, bool) {
		frames++
		if len(spared) < h.tags && !slices.Contains(spared, tag) {
			spared = append(spared, tag)
		}
		if h.Kind == Greedy && frames <= h.frames+h.tags+1 {
			request = appendFrame(request, tag, body)
		}
		if frames <= h.frames || slices.Contains(spared, tag) {
			return body, true
		}
		switch h.Kind {
		case Slow:
			n.sleep(h.pause)
		case Lying:
			body = withInteger(body, h.field, h.value)
		case Greedy:
			n.repeat(peer, role.Protocol, request, h.pause)
		}
		return body, h.Kind != Silent
	})
}

// repeat sends the beginning of a session on further streams, and reads each answer for a while.
func (n *Network) repeat(peer p2p.PeerID, protocol string, request []byte, pause time.Duration) {
	if n.repeating {
		return
	}
	n.repeating = true
	n.scope.Go("greed", func(ctx context.Context) error {
		defer func() { n.repeating = false }()
		for range repeats {
			s, err := n.Node.Open(ctx, peer, protocol)
			if err != nil {
				break
			}
			if _, err := s.Write(request); err == nil && s.SetReadDeadline(env.Now(ctx).Add(pause)) == nil {
				_, _ = io.Copy(io.Discard, s) // only the peer's work matters
			}
			s.Reset(p2p.CodeShutdown)
		}
		return env.Sleep(ctx, pause)
	})
}
