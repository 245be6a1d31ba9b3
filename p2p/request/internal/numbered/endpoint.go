package numbered

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// Endpoint is one node's side of the calls of one kind. Any task may use it.
type Endpoint struct {
	kind  Kind
	self  p2p.PeerID
	reply Reply // nil if the endpoint only asks
	codec Decoders
	alarm alarm
	lobby *lobby
	ended stm.Var[bool] // Run has returned

	public   *gate.Semaphore // the bytes for the calls of public peers
	retainer retainer        // nil if the network retains nobody
}

// New returns an endpoint, which works while its Run does.
func New(kind Kind, network p2p.Network, reply Reply, codec Decoders) *Endpoint {
	e := &Endpoint{kind: kind, self: network.Self(), reply: reply, codec: codec, lobby: newLobby()}
	e.public = gate.NewSemaphore(publicBytesMax).Label("request.public")
	e.retainer, _ = network.(retainer)
	return e
}

// Start carries the calls to a peer on a stream, until that or ctx ends. mesh.Run repeats it, with a
// context that lasts while the peer is connected.
func (e *Endpoint) Start(ctx context.Context, conn p2p.Conn) error {
	c := newClient(e.kind, conn.Peer, e.lobby)
	earlier, _ := stm.Query(ctx, func(tx *stm.Tx) uint64 { return e.lobby.hold(tx, c.peer) }) // it does not wait
	defer update(ctx, func(tx *stm.Tx) { e.lobby.release(tx, c.peer) })

	ended := p2p.ErrGone // never the cancellation, since the callers' own contexts have not ended
	defer update(ctx, func(tx *stm.Tx) { c.end(tx, ended) })
	w := newWire(e.kind, table.Initiator, conn)
	w.out = c.out
	w.receive = func(f *frame) error { return c.receive(ctx, f) }
	w.watch = func(ctx context.Context) error { return c.watch(ctx, w) }
	err := w.run(ctx)
	if ctx.Err() != nil {
		return err
	}
	if errors.Is(err, p2p.ErrProtocol) && !c.ready.Load(ctx) {
		return e.unspoken(ctx, c.peer, earlier, err)
	}
	ended = err
	return err
}

// unspoken handles a peer that lacks the protocol. The calls that were waiting before the stream was
// opened fail. A later call gets a new stream, since the peer may be starting. Until there is one,
// unspoken waits, so that peers which only ask are left alone.
func (e *Endpoint) unspoken(ctx context.Context, peer p2p.PeerID, earlier uint64, refusal error) error {
	first, _ := stm.Query(ctx, func(tx *stm.Tx) bool { return e.lobby.refuse(tx, peer, earlier, refusal) }) // it does not wait
	if first {
		// The refusal outlasts this Start, to explain a call that times out while mesh.Run pauses.
		env.AfterFunc(ctx, func() { update(ctx, func(tx *stm.Tx) { e.lobby.forgetRefusal(tx, peer) }) })
	}
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(e.lobby.line(tx, peer).tickets > earlier)
		return nil
	})
	// With p2p.ErrProtocol itself, mesh.Config.UnsupportedPause would hold up that call.
	return cmp.Or(err, fmt.Errorf("request: a call needs another stream after: %v", refusal))
}

// Serve answers the calls of a peer on a stream, until that or ctx ends. If the stream ends first, it
// lets the running replies finish, since a caller that has left may still want their effects.
func (e *Endpoint) Serve(ctx context.Context, conn p2p.Conn) error {
	s := newServer(e, conn)
	defer update(ctx, s.end)
	update(ctx, s.greet)
	var ended error
	crash := registry.Run(ctx, func(ctx context.Context, replies *registry.Scope) error {
		s.replies = replies
		w := newWire(e.kind, table.Responder, conn)
		w.out, w.watch = s.out, s.sweep
		w.receive = func(f *frame) error { return s.receive(ctx, f) }
		ended = w.run(ctx)
		return nil
	})
	return cmp.Or(crash, ended)
}

// update runs a transaction that does not wait, and so commits even if ctx has ended.
func update(ctx context.Context, change func(*stm.Tx)) {
	_ = stm.Do(ctx, func(tx *stm.Tx) error {
		change(tx)
		return nil
	})
}
