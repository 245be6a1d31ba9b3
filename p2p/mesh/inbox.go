package mesh

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/guards"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// ErrTaken says that another part of the program serves a protocol on the same network.
var ErrTaken = errors.New("mesh: protocol is served already")

// InboxConfig configures [Listen]. Every field is optional.
type InboxConfig struct {
	// Name is what errors call the part that has the inbox, such as "host.Router".
	Name string
	// Protocols are the IDs whose streams the inbox gets.
	Protocols []string
	// Remedy ends the error for a protocol that another inbox has. The default suggests another name or network.
	Remedy string

	// Needs reports whether the part relies on its connection with a peer, which other parts then leave
	// open: see [Inbox.Disconnect]. It must not wait.
	Needs func(ctx context.Context, peer p2p.PeerID) bool

	// Unserved makes Accept also return the streams of protocols that no part serves, so that the caller can
	// report and reset them. Only the oldest such inbox gets them. By default they are reset with p2p.CodeNoProtocol.
	Unserved bool

	rest bool // it serves every protocol that no other inbox has
}

// Inbox is one part's share of a network. It is a p2p.Network whose Accept returns only the streams of
// that part's protocols, so it can be passed to [Accept] or [Serve].
type Inbox struct {
	p2p.Network
	config InboxConfig
	life   context.Context // of Listen
	board  *switchboard
	slot
}

// Listen gives the streams of some protocols to a new inbox, until ctx ends or until Close. It passes the
// protocols to the network's Handle, and fails with [ErrTaken] if another inbox has one of them.
// The caller must call Close or Suspend.
//
// All parts must get the same value as their network. Each stream then passes through that value's
// Accept, so a wrapper sees all of them.
func Listen(ctx context.Context, network p2p.Network, c InboxConfig) (*Inbox, error) {
	c.Name = cmp.Or(c.Name, "mesh.Listen")
	c.Remedy = cmp.Or(c.Remedy, "give one of the protocols another name, or one of the parts a network of its own")
	b := &Inbox{Network: network, config: c, life: ctx}
	if err := join(b, env.Now(ctx)); err != nil {
		return nil, err
	}
	listening := false
	defer func() { // also if a simulated crash unwinds Handle
		if !listening {
			b.Close()
		}
	}()
	if err := b.Handle(c.Protocols); err != nil {
		return nil, cmp.Or(ctx.Err(), err) // a network that ends with ctx may notice first
	}
	listening = true
	return b, nil
}

// Handle implements p2p.Network. It adds protocols to the inbox, or fails with [ErrTaken].
func (b *Inbox) Handle(protocols []string) error {
	if len(protocols) == 0 {
		return nil
	}
	if err := b.board.claim(b, protocols); err != nil { // first, or the earliest streams would be refused
		return err
	}
	b.board.wake(b.life)
	return b.Network.Handle(protocols)
}

// Accept implements p2p.Network. The inboxes of a network take turns in its Accept, and each passes on
// the streams of the others. So a call ends with its own ctx, and not with the inbox.
func (b *Inbox) Accept(ctx context.Context) (p2p.Incoming, error) {
	for {
		next := b.board.next(b, env.Now(ctx))
		var err error
		switch {
		case next.closed:
			return p2p.Incoming{}, cmp.Or(ctx.Err(), fmt.Errorf("mesh: the inbox of %s is closed", b.config.Name))
		case next.taken:
			b.board.wake(ctx)
			return next.stream, nil
		case next.turn:
			var own bool
			if next.stream, own, err = b.takeTurn(ctx); own {
				return next.stream, nil
			}
		default:
			err = b.board.await(ctx, next.pause)
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return p2p.Incoming{}, err
		}
	}
}

// takeTurn accepts one stream of the network, and returns it if it is this inbox's own.
func (b *Inbox) takeTurn(ctx context.Context) (_ p2p.Incoming, own bool, _ error) {
	defer b.board.wake(ctx)
	defer b.board.endTurn()
	began := env.Now(ctx)
	in, err := b.Network.Accept(guards.WithAcceptor(ctx, b.board))
	if err != nil {
		return p2p.Incoming{}, false, err
	}
	if env.Since(ctx, began) >= emptyAfter {
		b.board.endGrace()
	}
	for patient := true; ; {
		switch to := b.board.route(b, in, env.Now(ctx), patient); {
		case to.early:
			patient = b.board.await(ctx, to.pause) == nil
		case to.refused:
			in.Stream.Reset(to.code)
			return p2p.Incoming{}, false, nil
		default:
			return in, to.own, nil
		}
	}
}

// Each calls serve in a new task for each stream, until ctx ends or the network fails. serve owns the
// stream. Unlike [Serve], Each does not limit the tasks of a peer.
func (b *Inbox) Each(ctx context.Context, serve func(context.Context, p2p.Incoming)) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		return Accept(ctx, b, func(in p2p.Incoming) {
			s.Go("serve "+in.Protocol+" "+string(in.Peer), func(ctx context.Context) error {
				serve(ctx, in)
				return nil
			})
			if ctx.Err() != nil { // the scope may have refused the task, which then resets nothing
				in.Stream.Reset(p2p.CodeShutdown)
			}
		})
	})
}

// Disconnect implements p2p.Network. It does nothing if another part needs the peer: see [Inbox.Spares].
func (b *Inbox) Disconnect(peer p2p.PeerID, code p2p.Code) {
	if !b.Spares(peer) {
		b.Network.Disconnect(peer, code)
	}
}

// Spares reports whether the InboxConfig.Needs of another inbox holds for a peer. A part that is done with
// such a peer must reset its own streams, since the connection stays.
func (b *Inbox) Spares(peer p2p.PeerID) bool {
	for _, other := range b.board.others(b) {
		if other.config.Needs != nil && other.config.Needs(b.life, peer) {
			return true
		}
	}
	return false
}

// Close frees the protocols, and resets the streams that Accept has not returned. It may be called again.
func (b *Inbox) Close() { b.leave(closed) }

// Suspend is Close for a part that hands over to a successor. The streams of its protocols wait for the
// next inbox that has them, although other parts go on accepting.
func (b *Inbox) Suspend() { b.leave(suspended) }

func (b *Inbox) leave(as state) {
	orphans := b.board.leave(b, as)
	b.board.wake(b.life)
	for _, in := range orphans {
		in.Stream.Reset(p2p.CodeShutdown)
	}
}

// wake lets the tasks in await look again. A part that is alone never waits, and so runs no transaction here.
func (s *switchboard) wake(ctx context.Context) {
	if version, awaited := s.advance(); awaited {
		stm.Commit(ctx, func(tx *stm.Tx) { s.announced.Set(tx, max(version, s.announced.Get(tx))) })
	}
}

// await returns once the switchboard has changed, or the pause is over.
func (s *switchboard) await(ctx context.Context, p pause) error {
	return stm.Await(ctx, func(tx *stm.Tx) bool {
		return s.announced.Get(tx) > p.version || !p.until.IsZero() && env.Reached(tx, p.until)
	})
}
