package node

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/internal/staging"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/stm"
)

func dialling(addrs ...string) option { return func(c *settings) { c.Dial = addrs } }

// downloading returns a state sync that has taken the offer of the configured peer "trusted", and has no part yet.
func (r *rig) downloading(bytes uint64) *stateSync {
	s := r.open(forking, dialling("trusted")).newStateSync()
	r.NoError(s.begin(r.ctx, "trusted", &staging.Target{Block: blockAfter(r.genesis.Tip(), 1, "", 0), Bytes: bytes}))
	return s
}

// sending is the script of a peer that has a target's parts, and may change its answers.
func sending(t *staging.Target, change func(*snapshotAnswer)) script {
	return answering(snapshotProtocol(), func(q snapshotQuestion) snapshotAnswer {
		a := snapshotAnswer{Found: true, Block: t.Block.Header.Hash(), Bytes: t.Bytes, Items: [][]byte{make([]byte, t.PartLen(q.Number))}}
		change(&a)
		return a
	})
}

func TestOnlyPartsOfTheVerifiedSnapshotAreStaged(t *testing.T) {
	runRig(t, func(r *rig) {
		s := r.downloading(10)
		fetch := func(change func(*snapshotAnswer)) error {
			r.peer(s.cfg, "peer", sending(s.current.target, change))
			return s.current.fromPeer(r.ctx, "peer", false)
		}
		r.ErrorIs(fetch(func(a *snapshotAnswer) { a.Busy = true }), errBusy)
		r.ErrorIs(fetch(func(a *snapshotAnswer) { a.Block[0]++ }), statesync.ErrNone)
		r.ErrorIs(fetch(func(a *snapshotAnswer) { a.Bytes++ }), statesync.ErrNone)
		r.ErrorIs(fetch(func(a *snapshotAnswer) { a.Items = nil }), statesync.ErrNone)
		r.ErrorIs(fetch(func(a *snapshotAnswer) { a.Items[0] = a.Items[0][1:] }), statesync.ErrNone)
		r.Zero(s.staged(r.ctx))
		r.NoError(fetch(func(*snapshotAnswer) {}))
		r.True(s.current.complete(r.ctx))
	})
}

func TestSlowSourceIsGivenUp(t *testing.T) {
	runRig(t, func(r *rig) {
		s := r.downloading(3 * staging.PartBytes)
		r.peer(s.cfg, "peer", sending(s.current.target, func(*snapshotAnswer) { r.sleep(50 * time.Second) }))
		r.ErrorIs(s.current.fromPeer(r.ctx, "peer", false), statesync.ErrSlow)
		r.EqualValues(2, s.staged(r.ctx))
	})
}

func TestDownloadIsResumedOnlyByAPeerThatMayAddToIt(t *testing.T) {
	runRig(t, func(r *rig) {
		resume := func(s *stateSync, peer p2p.PeerID) error {
			return s.resume(r.ctx, peer, func() []p2p.PeerID { return []p2p.PeerID{peer} })
		}
		r.ErrorIs(resume(r.open().newStateSync(), "public"), errUnconfirmed)
		s := r.downloading(10)
		for _, peer := range []p2p.PeerID{"trusted", "public"} {
			r.peer(s.cfg, peer, sending(s.current.target, func(*snapshotAnswer) {}))
		}
		r.ErrorIs(resume(s, "public"), errUnconfirmed)
		s.single = true
		r.ErrorIs(resume(s, "trusted"), errUnconfirmed)
		s.single = false
		r.NoError(resume(s, "trusted"))
	})
}

func TestPublicPeerDisplacesAnAdvancingDownloadOnlyWithAMuchSmallerState(t *testing.T) {
	runRig(t, func(r *rig) {
		s := r.downloading(10)
		s.advancing = true
		other := blockAfter(r.genesis.Tip(), 2, "", 1)
		r.ErrorIs(s.begin(r.ctx, "public", &staging.Target{Block: other, Bytes: 6}), errObsolete)
		r.NoError(s.begin(r.ctx, "public", &staging.Target{Block: other, Bytes: 5}))
	})
}

// withoutOffer is the script of a peer that has no snapshot now, and gives that answer when asked whether it will have one.
func (r *rig) withoutOffer(answer snapshotAnswer) script {
	s := answering(snapshotProtocol(), func(snapshotQuestion) snapshotAnswer { return answer })
	s[statesync.Protocol().ID()] = r.open(forking).snapshots.serveOffers
	return s
}

func TestOnlyABusyPeerIsWorthAskingForAnOfferAgain(t *testing.T) {
	runRig(t, func(r *rig) {
		s := r.open(forking).newStateSync()
		r.peer(s.cfg, "empty", r.withoutOffer(snapshotAnswer{}))
		r.Equal(statesync.ErrNone, s.askForOffer(r.ctx, "empty"))
		r.peer(s.cfg, "busy", r.withoutOffer(snapshotAnswer{Busy: true}))
		r.Equal(transient{errBusy}, s.askForOffer(r.ctx, "busy"))
	})
}

// shaking is the script of a peer that accepts handshakes.
func (r *rig) shaking() script {
	cfg := handshakeConfig(r.genesis, votingEngine().Name)
	return script{handshake.Protocol().ID(): func(ctx context.Context, c p2p.Conn) error {
		_, err := handshake.Answer(ctx, c, cfg)
		return err
	}}
}

func TestJoinThatTimesOutWhileAPeerMeasuresAllowsAReplay(t *testing.T) {
	runRig(t, func(r *rig) {
		cfg := r.config(forking, dialling("peer"))
		r.peer(cfg, "peer", r.shaking(), r.withoutOffer(snapshotAnswer{Busy: true, Found: true}))
		ctx, cancel := env.WithTimeout(r.ctx, 3*time.Second)
		defer cancel()
		_, err := joinErased(ctx, cfg)
		r.ErrorIs(err, context.DeadlineExceeded)
		r.ErrorIs(err, ErrNotJoined)
	})
}

func TestJoinNamesAPeerOfAnOlderVersion(t *testing.T) {
	runRig(t, func(r *rig) {
		cfg, older := r.config(dialling("peer")), handshakeConfig(r.genesis, votingEngine().Name)
		older.Versions = []uint16{5, 6, 7}
		r.peer(cfg, "peer", script{handshake.Protocol().ID(): func(ctx context.Context, c p2p.Conn) error {
			_, err := handshake.Answer(ctx, c, older)
			return err
		}})
		_, err := joinErased(r.ctx, cfg)
		r.ErrorContains(err, `has versions "[5 6 7]", we have "[8 9]"`)
	})
}

func TestTurnEndsOnceItIsObsoleteOrATrustedPeerAppears(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		var obsolete stm.Var[bool]
		all := turns{conduct: n.conduct, obsolete: obsolete.Get}
		waiting := func(*stm.Tx) []p2p.PeerID { return []p2p.PeerID{"public", "member"} }
		r.ErrorIs(all.take(r.ctx, "public", waiting, awaitShutdown), errTurnOver)
		r.after(time.Second, func(context.Context) { r.prove(n, "member", 0) })
		r.ErrorIs(all.take(r.ctx, "public", waiting, awaitShutdown), errObsolete)
		r.after(time.Second, func(ctx context.Context) { obsolete.Store(ctx, true) })
		r.ErrorIs(all.take(r.ctx, "member", waiting, awaitShutdown), errObsolete)
	})
}

func TestReaderNeedsAFreePlaceAndNoRest(t *testing.T) {
	runRig(t, func(r *rig) {
		var places readerPlaces
		take := func(peer int) (*readerPlace, error) {
			return places.take(r.ctx, p2p.Conn{Peer: p2p.PeerID(fmt.Sprint("peer", peer))})
		}
		first, err := take(0)
		r.NoError(err)
		until := env.ClockOf(r.ctx).Elapsed() + readerRest
		first.rest.Store(r.ctx, &placeRest{place: until, peer: until})
		_, err = take(0)
		r.ErrorIs(err, chainsel.ErrLimit)
		for peer := 1; peer < readersMax; peer++ {
			_, err = take(peer)
			r.NoError(err)
		}
		_, err = take(readersMax)
		r.ErrorIs(err, chainsel.ErrLimit)
		r.sleep(readerRest)
		_, err = take(0)
		r.NoError(err)
	})
}
