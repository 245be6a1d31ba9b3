package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/p2p/txsubmission"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// followed is how far a follower is. The zero value is one that starts, or pauses between two attempts.
type followed struct {
	rtt *keepalive.RTT // once the peer has accepted our handshake
}

// followAll starts a follower for each peer that is connected and has none.
func (n *Node[S, X]) followAll(ctx context.Context, s *registry.Scope) error {
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		peer, err := stm.Query(ctx, func(tx *stm.Tx) p2p.PeerID {
			following := n.following.Get(tx)
			for _, p := range n.cfg.Network.Connected(tx) {
				if _, has := following[p]; !has && !n.isStranger(tx, p) && !n.cfg.Peers.Refused(tx, p) {
					n.following.Set(tx, with(following, p, followed{}))
					return p
				}
			}
			return stm.Retry[p2p.PeerID](tx)
		})
		if err != nil {
			return err
		}
		s.Go("peer "+string(peer), func(ctx context.Context) error { return n.follow(ctx, peer) })
	}
}

// follow keeps sessions with one peer while it is connected.
func (n *Node[S, X]) follow(ctx context.Context, peer p2p.PeerID) error {
	pause := pauses{min: n.cfg.RetryMin, max: n.cfg.RetryMax}
	for {
		since := env.Now(ctx)
		err := n.followOnce(ctx, peer)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if crash := contained(err); crash != nil {
			return crash
		}
		kind := Ended
		if errors.Is(err, handshake.ErrRefused) {
			kind = Mismatched
			if !n.sharesHost() {
				n.cfg.Network.Disconnect(peer, p2p.CodeShutdown)
			}
		}
		n.emit(ctx, PeerEvent{Kind: kind, Peer: peer, Err: err})
		pause.lasted(env.Now(ctx).Sub(since))
		gone, err := n.rest(ctx, peer, &pause)
		if err != nil || gone {
			return err
		}
	}
}

// rest waits for the next attempt, or until there is nobody to follow: then it gives up the peer's place in the same transaction.
func (n *Node[S, X]) rest(ctx context.Context, peer p2p.PeerID, pause *pauses) (gone bool, err error) {
	until := env.Now(ctx).Add(pause.next(ctx))
	return stm.Query(ctx, func(tx *stm.Tx) bool {
		if n.isStranger(tx, peer) {
			n.following.Set(tx, without(n.following.Get(tx), peer))
			return true
		}
		n.following.Set(tx, with(n.following.Get(tx), peer, followed{}))
		if n.connected(tx, peer) && !n.cfg.Peers.Refused(tx, peer) {
			tx.Check(env.Reached(tx, until))
			return false
		}
		n.following.Set(tx, without(n.following.Get(tx), peer))
		n.shake.Accepted.Forget(tx, peer)
		return true
	})
}

// followOnce greets a peer, and then runs the sessions that we open with it, until the first of them ends.
func (n *Node[S, X]) followOnce(ctx context.Context, peer p2p.PeerID) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		// Beside, since this task will only wait from here on: it would keep the stack that a handshake needs.
		greeted := registry.Fork(s, handshake.Protocol().Name, func(ctx context.Context) (version uint16, err error) {
			version, err = n.greet(ctx, peer)
			if err != nil {
				return 0, err
			}
			return version, n.identify(ctx, peer, version)
		})
		version, err := greeted.Wait(ctx)
		if err != nil {
			return err
		}
		if version >= VersionHost && n.exec.staked != nil {
			if err := n.identifyValidator(ctx, s, peer); err != nil {
				return err
			}
		}
		if e := n.cfg.Engine; version >= VersionHost && e.NetworkTime && !e.Key.IsZero() {
			s.Go("clock", func(ctx context.Context) error { return n.watchClock(ctx, peer) })
		}
		if version >= VersionHost && n.cfg.Engine.Finality != nil {
			s.Go("pruned", func(ctx context.Context) error { return n.watchPruning(ctx, peer) })
		}
		rtt := keepalive.NewRTT()
		err = stm.Do(ctx, func(tx *stm.Tx) error {
			n.following.Set(tx, with(n.following.Get(tx), peer, followed{rtt}))
			return nil
		})
		if err != nil {
			return err
		}
		s.Go(keepalive.Protocol().Name, func(ctx context.Context) error { return n.ping(ctx, peer, rtt) })
		// Also from peers that are not active: a client's transaction may have no other way to a block.
		s.Go(txsubmission.Protocol().Name, func(ctx context.Context) error { return n.pullTxs(ctx, peer, version) })
		return n.whileActive(ctx, peer, version)
	}, registry.WithName("peer"))
}

// errResting says that the governor has given a peer's place to another.
var errResting = errors.New("node: the peer is not active any more")

// whileActive runs the sessions that follow a peer, as long as it is active; in between it waits. It returns why one of them has ended.
func (n *Node[S, X]) whileActive(ctx context.Context, peer p2p.PeerID, version uint16) error {
	await := func(ctx context.Context, active bool) error {
		return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(n.active(tx, peer) == active); return nil })
	}
	for {
		if err := await(ctx, true); err != nil {
			return err
		}
		n.emit(ctx, PeerEvent{Kind: Following, Peer: peer})
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			n.startSessions(ctx, s, peer, version)
			if err := await(ctx, false); err != nil {
				return err
			}
			return errResting
		}, registry.WithName("sessions"))
		if err != errResting {
			return err
		}
	}
}

// initiate opens a stream and runs our side of a protocol on it.
func (n *Node[S, X]) initiate(ctx context.Context, peer p2p.PeerID, proto *table.Protocol, run side) error {
	talk, err := n.dial(ctx, peer, proto, run)
	if err != nil {
		return err
	}
	return talk(ctx)
}

func (n *Node[S, X]) dial(ctx context.Context, peer p2p.PeerID, proto *table.Protocol, run side) (session, error) {
	stream, err := n.cfg.Network.Open(ctx, peer, proto.ID())
	if err != nil {
		return nil, fmt.Errorf("node: opening %s: %w", proto.Name, err)
	}
	return n.session(ctx, peers.Key{Peer: peer, Protocol: proto.ID(), Role: table.Initiator}, stream, run), nil
}
