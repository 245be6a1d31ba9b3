package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/middleware"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

// ErrStranger says that a peer opened another protocol before its handshake was accepted; its stream was reset.
var ErrStranger = errors.New("node: no accepted handshake")

// accept serves what peers open.
func (n *Node[S, X]) accept(ctx context.Context, s *registry.Scope) error {
	for {
		in, err := n.cfg.Network.Accept(ctx)
		if ctx.Err() != nil { // the network ends with the scope, and its end may be noticed first
			if err == nil {
				in.Stream.Reset(p2p.CodeShutdown)
			}
			return ctx.Err()
		}
		if err != nil {
			return err
		}
		s.Go("serve "+in.Protocol+" "+string(in.Peer), func(ctx context.Context) error { return n.served(ctx, &in, n.serve(ctx, &in)) })
	}
}

// served tells how a session that a peer has opened ended. It is apart from serve, whose frame lies on the stack as long as the session.
func (n *Node[S, X]) served(ctx context.Context, in *p2p.Incoming, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	kind := Served
	if errors.Is(err, handshake.ErrRefused) {
		kind = Mismatched
	}
	n.emit(ctx, PeerEvent{Kind: kind, Peer: in.Peer, Protocol: in.Protocol, Err: err})
	return contained(err)
}

// serve runs our side of a session that a peer has opened.
func (n *Node[S, X]) serve(ctx context.Context, in *p2p.Incoming) error {
	talk, err := n.answer(ctx, in)
	if err != nil {
		return err
	}
	return talk(ctx)
}

func (n *Node[S, X]) answer(ctx context.Context, in *p2p.Incoming) (session, error) {
	respond, err := n.responder(ctx, in)
	if err != nil {
		in.Stream.Reset(p2p.CodeShutdown)
		return nil, err
	}
	if n.cfg.Trace.Answer.On() {
		respond = middleware.Time(trace.Filter(n.cfg.Trace.Answer, func(m middleware.Message) bool { return m.Sent }))(respond)
	}
	return n.session(ctx, peers.Key{Peer: in.Peer, Protocol: in.Protocol, Role: table.Responder}, in.Stream, respond), nil
}

// responder is what answers a peer that may speak the protocol.
func (n *Node[S, X]) responder(ctx context.Context, in *p2p.Incoming) (side, error) {
	if in.Protocol == handshake.Protocol().ID() {
		return func(ctx context.Context, c p2p.Conn) error {
			_, err := handshake.Answer(ctx, c, n.shake)
			if err == nil && n.governor != nil { // a node that joins has no followers
				n.invite(ctx, in.Peer)
			}
			n.greeted(ctx, in.Peer)
			return err
		}, nil
	}
	welcome, err := stm.Query(ctx, func(tx *stm.Tx) bool {
		_, accepted := n.shake.Accepted.Version(tx, in.Peer)
		return accepted && !n.cfg.Peers.Refused(tx, in.Peer)
	})
	respond := n.responders()[in.Protocol]
	switch {
	case err != nil:
		return nil, err
	case !welcome:
		return nil, ErrStranger
	case respond == nil:
		return nil, fmt.Errorf("node: unknown protocol %q", in.Protocol)
	}
	return respond, nil
}

// greeted sees to it that a peer's accepted handshake is forgotten when it leaves: by its follower, or here, if it is gone before it has one.
func (n *Node[S, X]) greeted(ctx context.Context, peer p2p.PeerID) {
	_ = stm.Do(ctx, func(tx *stm.Tx) error { // fails only when the node ends
		if _, followed := n.following.Get(tx)[peer]; !followed && !n.isStranger(tx, peer) {
			tx.Check(!n.connected(tx, peer))
			n.shake.Accepted.Forget(tx, peer)
		}
		return nil
	})
}
