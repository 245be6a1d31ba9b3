package transport

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// ErrRefused ends a session with a peer that serves only members and its own addresses. See [Router.ServePrivately].
var ErrRefused = errors.New("transport: the peer serves only members and the addresses that it dials")

// proofWait is how long a private group waits for a peer's proof, which may come in another session. A peer
// that is refused too early asks again, and its proof is kept.
const proofWait = time.Second

// Admit reports whether a peer may have sessions with a group.
type Admit = func(tx *stm.Tx, peer p2p.PeerID) bool

// routed is a group that a Router serves.
type routed struct {
	transport *Transport
	admit     Admit                                 // nil: all peers
	private   bool                                  // see ServePrivately
	proven    *stm.Var[map[consensus.ID]p2p.PeerID] // see noteProof
}

func newRouted(t *Transport, admit Admit) routed {
	return routed{transport: t, admit: admit, proven: stm.NewVar(map[consensus.ID]p2p.PeerID{}).Label("router.proven")}
}

// follows reports whether a group opens sessions with a peer, which are those in which it receives. A private group
// follows everybody: a replica that lags takes new members for strangers, and may have nobody else to learn from.
func (g routed) follows(tx *stm.Tx, peer p2p.PeerID) bool {
	return g.private || g.admit == nil || g.admit(tx, peer)
}

// serve runs an inbound session while its peer is admitted.
func (g routed) serve(ctx context.Context, k kind, l *link, theirs *hello) error {
	if g.admit == nil {
		return g.transport.serve(ctx, k, l, theirs)
	}
	patience := helloLimit / 2 // before the peer takes our silence for a fault
	if g.private {
		if err := g.transport.identify(ctx, k, l, theirs); err != nil {
			return err
		}
		patience = proofWait
	}
	peer, until := l.Peer(), env.Now(ctx).Add(patience)
	admitted, err := p2p.Wait(ctx, l.Session, func(tx *stm.Tx) bool {
		tx.Check(g.admit(tx, peer) || env.Reached(tx, until))
		return g.admit(tx, peer)
	})
	if !admitted {
		if g.private && err == nil {
			answerWithGroup(l, refusalOf(theirs.group))
		}
		return err
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("watch admission", func(ctx context.Context) error {
			defer l.cancel()
			return stm.Await(ctx, func(tx *stm.Tx) bool { return !g.admit(tx, peer) })
		})
		return g.transport.serve(ctx, k, l, theirs)
	})
}

// ServePrivately is like Serve, but serves only the peers at some addresses of RouterConfig.Dial, and those that have
// proved to be members of this group. [Router.Essential] would also let in the members of other groups.
func (r *Router) ServePrivately(ctx context.Context, t *Transport, addresses []string) error {
	admitted := stm.NewVar[[]p2p.PeerID](nil).Label("router.admitted") // sorted; a Var, so that a decision wakes no session
	g := newRouted(t, func(tx *stm.Tx, peer p2p.PeerID) bool { return contains(admitted.Get(tx), peer) })
	g.private = true
	refresh := func(tx *stm.Tx) error {
		var peers []p2p.PeerID
		for _, address := range addresses {
			peers = append(peers, r.peerAt(tx, address))
		}
		members := t.config.Members(tx)
		for id, peer := range g.proven.Get(tx) {
			if isMember(members, id) {
				peers = append(peers, peer)
			}
		}
		slices.Sort(peers)
		tx.Check(!slices.Equal(peers, admitted.Get(tx)))
		admitted.Set(tx, peers)
		return nil
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("admit", func(ctx context.Context) error {
			for {
				if err := stm.Do(ctx, refresh); err != nil {
					return err
				}
			}
		})
		return r.serve(ctx, g)
	})
}

// refusalOf returns the group in a hello that refuses a peer. v0.9.0 takes it for another cluster, and asks again.
func refusalOf(group chain.Hash) chain.Hash {
	return chain.HashOf(append([]byte("synod/transport/refused/"), group[:]...))
}

// noteRefusal records whether a peer has refused the last session that we have opened.
func (t *Transport) noteRefusal(ctx context.Context, peer p2p.PeerID, refused bool) {
	stm.Commit(ctx, func(tx *stm.Tx) {
		peers := t.refusers.Get(tx)
		switch i, known := slices.BinarySearch(peers, peer); {
		case refused && !known:
			t.refusers.Set(tx, slices.Insert(slices.Clone(peers), i, peer))
		case !refused && known:
			t.refusers.Set(tx, slices.Delete(slices.Clone(peers), i, i+1))
		}
	})
}

// Refusers returns the connected peers that answer with [ErrRefused], among those that are configured or members.
// The caller must not change the list.
func (t *Transport) Refusers(tx *stm.Tx) []p2p.PeerID { return t.refusers.Get(tx) }
