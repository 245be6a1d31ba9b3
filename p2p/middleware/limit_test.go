package middleware_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/middleware"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// Two pings come together, so the first answer is still buffered when the second ping has to wait.
func TestLimitWritesEarlierAnswersBeforeItWaits(t *testing.T) {
	p := p2ptest.Unruled(keepalive.Protocol())
	p.Messages[0].Pipeline = table.Marks{High: 2}
	answer := func(ctx context.Context, c p2p.Conn) error {
		s := p2p.NewSession(ctx, p, table.Responder, c)
		for {
			if _, err := s.Recv(); err != nil {
				return nil
			}
			_ = s.Send(&keepalive.MsgPong{}) // Recv returns its error
		}
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			mine, theirs := p2ptest.Pipe(ctx)
			limiters := map[p2p.PeerID]*gate.Limiter{"alice": gate.NewLimiter(time.Second, 1)}
			limited := middleware.Wrap(answer, middleware.Limit(func(peer p2p.PeerID) *gate.Limiter { return limiters[peer] }))
			scope.Go("bob", func(ctx context.Context) error { return limited(ctx, p2p.Conn{Peer: "alice", Stream: theirs}) })
			s, began := p2p.NewSession(ctx, p, table.Initiator, p2p.Conn{Stream: mine}), env.Now(ctx)
			require.NoError(t, errors.Join(s.Ahead(&keepalive.MsgPing{}), s.Ahead(&keepalive.MsgPing{})))
			for _, want := range []time.Duration{0, time.Second} {
				_, err := s.Recv()
				require.NoError(t, err)
				require.Equal(t, want, env.Since(ctx, began))
			}
			_ = s.Close(0) // it resets the stream, which ends bob
			return nil
		})
	}).Err)
}

func TestAuthenticateAdmitsOnlyKnownPeers(t *testing.T) {
	only := func(name p2p.PeerID) middleware.Handler {
		return middleware.Wrap(keepalive.Answer, middleware.Authenticate(func(_ *stm.Tx, peer p2p.PeerID) bool { return peer == name }))
	}
	require.NoError(t, pings(only("alice"), 1))
	require.ErrorIs(t, pings(only("carol"), 1), middleware.ErrStranger)
}

func TestAuthenticateKeepsTheWritesOnlyOfAnAdmission(t *testing.T) {
	for admits, want := range map[bool]int{false: 0, true: 1} {
		seats := stm.NewVar(0)
		err := pings(middleware.Wrap(keepalive.Answer, middleware.Authenticate(func(tx *stm.Tx, _ p2p.PeerID) bool {
			seats.Set(tx, seats.Get(tx)+1)
			return admits
		})), 1)
		require.Equal(t, admits, err == nil)
		require.Equal(t, want, seats.Load(t.Context()))
	}
}
