package request

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/event"
	"github.com/synodkit/synod/sync/gate"
)

// serveMax is twice sessionsMax, because a session that the peer has given up keeps its place here
// for a while, and must not oust a live one.
const serveMax = 2 * sessionsMax

var errEnded = errors.New("the endpoint's scope has ended")

// Endpoint asks peers questions of one Kind, and answers theirs. Any task may use it.
type Endpoint[Q, A any] struct {
	kind    Kind[Q, A]
	network p2p.Network
	reply   func(context.Context, p2p.PeerID, Q) (A, error)
	backlog *backlog[Q, A]
	ended   stm.Var[bool] // its scope has ended
}

// NewEndpoint returns an endpoint that lives as long as s. Give its [Endpoint.Session] to a mesh.Run
// in that scope, so that no reply outlasts it.
//
// reply runs on many tasks at once, and for every connected peer, so it must check from. Its context
// ends after three quarters of Kind.Within, which leaves the answer time to travel. It does not end
// because the caller gives up. An error of reply fails only that call, and is not sent to the peer,
// so a refusal belongs in the answer. A panic ends mesh.Run, or s if the caller is this node.
func NewEndpoint[Q, A any](ctx context.Context, s *registry.Scope, network p2p.Network, kind Kind[Q, A],
	reply func(ctx context.Context, from p2p.PeerID, q Q) (A, error)) (*Endpoint[Q, A], error) {
	if network == nil || reply == nil {
		return nil, fmt.Errorf("request: the endpoint of kind %q needs a network and a reply function", kind.Name)
	}
	if kind.Within <= 0 || kind.QuestionBytes <= 0 || kind.AnswerBytes <= 0 {
		return nil, fmt.Errorf("request: kind %q has Within %v, QuestionBytes %d and AnswerBytes %d, all must be above 0",
			kind.Name, kind.Within, kind.QuestionBytes, kind.AnswerBytes)
	}
	if err := kind.Protocol().Validate(); err != nil {
		return nil, err
	}
	e := &Endpoint[Q, A]{kind: kind, network: network, reply: reply, backlog: newBacklog[Q, A]()}
	err := s.Daemon(ctx, kind.Name, func(ctx context.Context, ready func()) error {
		defer e.ended.Store(ctx, true)
		ready()
		return e.send(ctx, p2p.Conn{Peer: network.Self()})
	})
	if err != nil {
		return nil, err
	}
	return e, nil
}

// Session carries the calls in both directions, while mesh.Run runs it on the endpoint's network.
//
// Concurrent calls to a peer open further streams on that network. They share the tap of a middleware
// around Start, but a middleware that wraps the stream, to count or limit bytes, misses them.
func (e *Endpoint[Q, A]) Session() mesh.Session {
	return mesh.Session{Protocol: e.kind.Protocol(), Start: e.send, Serve: e.serve, ServeMax: serveMax}
}

// send carries the calls to one peer until ctx ends. mesh.Run ends it when the peer leaves or is banned.
func (e *Endpoint[Q, A]) send(ctx context.Context, conn p2p.Conn) error {
	if conn.Tap != nil {
		conn.Tap = oneAtATime(ctx, conn.Tap)
	}
	p := &pool[Q, A]{endpoint: e, peer: conn.Peer}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		return p.run(ctx, s, conn)
	})
}

// oneAtATime lets the sessions of a pool share a tap, which middleware has made for a single session.
func oneAtATime(ctx context.Context, tap func(*p2p.Session, table.Step) error) func(*p2p.Session, table.Step) error {
	lock := gate.NewSemaphore(1)
	return func(s *p2p.Session, step table.Step) error {
		return lock.With(ctx, 1, func(context.Context) error { return tap(s, step) })
	}
}

func (e *Endpoint[Q, A]) serve(ctx context.Context, conn p2p.Conn) error {
	return e.kind.Serve(ctx, conn, func(ctx context.Context, q Q) (A, error) {
		return e.answer(ctx, conn.Peer, q)
	})
}

func (e *Endpoint[Q, A]) answer(ctx context.Context, from p2p.PeerID, q Q) (none A, _ error) {
	if e.ended.Load(ctx) { // mesh.Run may go on, but the resources of reply are released
		return none, errEnded
	}
	return event.WithTimeout(ctx, e.kind.Within-e.kind.Within/4, func(ctx context.Context) (A, error) {
		return e.reply(ctx, from, q)
	})
}

// askSelf copies and limits the values as a session does.
func (e *Endpoint[Q, A]) askSelf(ctx context.Context, q Q) (none A, _ error) {
	q, err := clone(q, e.kind.QuestionBytes) // the other calls of a quorum share q
	if err != nil {
		return none, err
	}
	a, err := e.answer(ctx, e.network.Self(), q)
	if err != nil {
		return none, errors.New(err.Error()) // only its text, since it may wrap another call's ErrNotSent
	}
	return clone(a, e.kind.AnswerBytes)
}

// clone returns v as a peer would get it.
func clone[T any](v T, bytesMax int) (none T, _ error) {
	encoded, err := table.AppendBody(nil, &v)
	if err != nil {
		return none, err
	}
	if len(encoded) > bytesMax {
		return none, fmt.Errorf("%T has %d bytes, limit is %d", v, len(encoded), bytesMax)
	}
	var copied T
	if err := table.ParseBody(encoded, &copied); err != nil {
		return none, err
	}
	return copied, nil
}
