package advertise

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// stage is a simulation in which a script starts sessions.
type stage struct {
	t     *testing.T
	ctx   context.Context
	scope *registry.Scope
}

func onStage(t *testing.T, script func(stage)) {
	assert.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			script(stage{t, ctx, s})
			return nil
		})
	}).Err)
}

func (s stage) sleep(d time.Duration) { assert.NoError(s.t, env.Sleep(s.ctx, d)) }

func idsOf(bodies ...[]byte) (ids []chain.Hash) {
	for _, b := range bodies {
		ids = append(ids, chain.HashOf(b))
	}
	return ids
}

// advertise fails if it has to wait.
func (s stage) advertise(p *Peer, ids ...chain.Hash) error {
	ctx, cancel := env.WithTimeout(s.ctx, time.Millisecond)
	defer cancel()
	return stm.Do(ctx, func(tx *stm.Tx) error {
		for _, id := range ids {
			p.Heard(tx, id)
		}
		return nil
	})
}

// exchange records a session.
type exchange struct {
	requests [][]chain.Hash
	ended    error // of Fetch
	served   bool  // the server has ended
}

// fetch starts a session with a server that answers each request after a delay, and waits a millisecond.
func (s stage) fetch(p *Peer, trusted bool, src *shelf, delay time.Duration) *exchange {
	x := new(exchange)
	a, b := p2ptest.Pipe(s.ctx)
	s.scope.Go("fetch", func(ctx context.Context) error {
		x.ended = p.Fetch(ctx, p2p.Conn{
			Stream:    a,
			Essential: func(context.Context) bool { return true },
			Light:     func(context.Context) bool { return !trusted },
		})
		return nil
	})
	s.scope.Go("serve", func(ctx context.Context) error {
		session := p2p.NewSession(ctx, Protocol(), table.Responder, p2p.Conn{Stream: b})
		defer session.Close(0)
		for { // any error ends the session, and so the next Recv
			m, _ := session.Recv()
			request, ok := m.(*MsgRequest)
			if !ok {
				x.served = true
				return nil
			}
			x.requests = append(x.requests, request.IDs)
			_ = env.Sleep(ctx, delay)
			for _, id := range request.IDs {
				if body, ok := src.bodies.Load(ctx).Get(id); ok {
					_ = session.Send(&MsgBody{Body: body})
				}
			}
			_ = session.Send(new(MsgEnd))
		}
	})
	s.sleep(time.Millisecond)
	return x
}

func TestRequestsHaveTheOldestMissingBodiesOnce(t *testing.T) {
	onStage(t, func(s stage) {
		bodies := some(RequestMax + 3)
		ids, ours := idsOf(bodies...), newShelf(bodies[0])
		p := ours.client(0).Peer()
		assert.NoError(t, s.advertise(p, append([]chain.Hash{ids[1]}, ids...)...))
		x := s.fetch(p, false, newShelf(bodies[:RequestMax+2]...), 0) // the last one is gone, and is not asked for again
		s.sleep(time.Hour)
		assert.Equal(t, [][]chain.Hash{ids[1 : RequestMax+1], ids[RequestMax+1:]}, x.requests)
		assert.Len(t, ours.from, RequestMax+1)
		assert.NoError(t, x.ended)
	})
}

func TestHeardWaitsOnlyBeyondTheLimit(t *testing.T) {
	onStage(t, func(s stage) {
		p := newShelf([]byte("ours")).client(0).Peer()
		assert.NoError(t, s.advertise(p, make([]chain.Hash, 4096)...))
		assert.NoError(t, s.advertise(p, idsOf([]byte("ours"))...))
		assert.ErrorIs(t, s.advertise(p, chain.Hash{1}), context.DeadlineExceeded)
	})
}

func TestWhenASecondPeerIsAsked(t *testing.T) {
	const hedge = 200 * time.Millisecond
	for _, c := range []struct {
		name                        string
		firstTrusted, secondTrusted bool
		firstTakes, want            time.Duration
	}{
		{"neither trusted", false, false, time.Second, hedge},
		{"both trusted", true, true, time.Second, hedge},
		{"after a trusted one", true, false, time.Second, hedge},
		{"a trusted one after another", false, true, time.Second, 2 * time.Millisecond}, // as soon as both have begun
		{"once another has ended", false, false, hedge / 2, hedge / 2},
		{"once a trusted one has ended", true, false, hedge / 2, hedge / 2},
	} {
		onStage(t, func(s stage) {
			body, ours := []byte("body"), newShelf()
			client := ours.client(0)
			first, second, src := client.Peer(), client.Peer(), newShelf()
			if c.firstTakes > hedge { // its body comes late, and is not taken again
				src = newShelf(body)
			}
			assert.NoError(t, errors.Join(s.advertise(first, idsOf(body)...), s.advertise(second, idsOf(body)...)))
			began := env.Now(s.ctx)
			x := s.fetch(first, c.firstTrusted, src, c.firstTakes)
			s.fetch(second, c.secondTrusted, newShelf(body), 0)
			assert.NoError(t, ours.holds(s.ctx, 1))
			assert.Equal(t, c.want, env.Since(s.ctx, began), c.name)
			s.sleep(time.Minute)
			assert.Len(t, ours.from, 1, c.name)
			assert.NoError(t, x.ended, c.name)
		})
	}
}

func TestRefusedBodyEndsTheSessionAndIsNotAskedForAgain(t *testing.T) {
	onStage(t, func(s stage) {
		bodies, refusal := some(3), errors.New("refused")
		client := newShelf().client(time.Hour)
		client.cfg.Take = func(*stm.Tx, p2p.PeerID, chain.Hash, []byte) error { return refusal }
		p := client.Peer()
		assert.NoError(t, s.advertise(p, idsOf(bodies...)...))
		x := s.fetch(p, false, newShelf(bodies[1:]...), 0)
		s.sleep(time.Minute)
		assert.Equal(t, refusal, x.ended)
		assert.True(t, x.served)
		assert.Equal(t, [][]chain.Hash{idsOf(bodies[2])}, s.fetch(p, false, newShelf(), 0).requests)
	})
}

// sized has bodies of as many bytes as BodyBytesMax and the first byte of their ID come to.
type sized []byte

func (b sized) Body(_ *stm.Tx, id chain.Hash) ([]byte, bool) {
	return b[:BodyBytesMax+int(id[0])], true
}

func TestServeLeavesOutAnOversizeBodyAndEndsAtDone(t *testing.T) {
	onStage(t, func(s stage) {
		a, b := p2ptest.Pipe(s.ctx)
		served := errors.New("still serving")
		s.scope.Go("serve", func(ctx context.Context) error {
			served = Serve(ctx, p2p.Conn{Stream: b}, make(sized, BodyBytesMax+1))
			return nil
		})
		session := p2p.NewSession(s.ctx, Protocol(), table.Initiator, p2p.Conn{Stream: a})
		assert.NoError(t, session.Send(&MsgRequest{IDs: []chain.Hash{{1}, {0}}}))
		m, _ := session.Recv()
		if body, ok := m.(*MsgBody); assert.True(t, ok) {
			assert.Equal(t, BodyBytesMax, len(body.Body))
		}
		m, _ = session.Recv()
		assert.IsType(t, new(MsgEnd), m)
		assert.NoError(t, errors.Join(session.Send(new(MsgDone)), session.Close(time.Second)))
		s.sleep(time.Second)
		assert.NoError(t, served)
	})
}

func TestEachFieldOfConfigIsChecked(t *testing.T) {
	good := newShelf().client(0).cfg
	for field, cfg := range map[string]Config{"Has": {Take: good.Take}, "HedgeAfter": {Has: good.Has, Take: good.Take, HedgeAfter: -1}} {
		_, err := NewClient(cfg)
		assert.ErrorContains(t, err, "Config."+field)
	}
}

func TestBodyThatComesFromElsewhereIsNotAskedFor(t *testing.T) {
	onStage(t, func(s stage) {
		body, client := []byte("body"), newShelf().client(0)
		first, second := client.Peer(), client.Peer()
		assert.NoError(t, errors.Join(s.advertise(first, idsOf(body)...), s.advertise(second, idsOf(body)...)))
		s.fetch(first, false, newShelf(body), 0)
		x := s.fetch(second, false, newShelf(body), 0)
		s.sleep(time.Minute)
		assert.Empty(t, x.requests)
		assert.NoError(t, x.ended)
	})
}
