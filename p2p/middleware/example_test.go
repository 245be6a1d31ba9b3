package middleware_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/middleware"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// pings has alice ping bob, who answers by serve, over a simulated link of 10 ms; each end's error is returned.
func pings(serve middleware.Handler, times int) error {
	return sim.Run(1, func(ctx context.Context) error {
		mine, theirs := simnet.NewLink(ctx, simnet.Config{Latency: 10 * time.Millisecond}).Pipe()
		return registry.Run(ctx, func(ctx context.Context, sc *registry.Scope) error {
			sc.Go("bob", func(ctx context.Context) error { return serve(ctx, p2p.Conn{Peer: "alice", Stream: theirs}) })
			s := p2p.NewSession(ctx, keepalive.Protocol(), table.Initiator, p2p.Conn{Peer: "bob", Stream: mine})
			for i := range times {
				if err := s.Send(&keepalive.MsgPing{Cookie: uint16(i)}); err != nil {
					return err
				}
				if _, err := s.Recv(); err != nil {
					return err
				}
			}
			return errors.Join(s.Send(new(keepalive.MsgDone)), s.Close(time.Second))
		})
	}).Err
}

func ExampleTrace() {
	show := func(_ context.Context, m middleware.Message) {
		fmt.Printf("%s %s/%s %s, %d bytes, sent %v\n", m.Peer, m.Protocol, m.State, m.Name, m.Bytes, m.Sent)
	}
	fmt.Println(pings(middleware.Wrap(keepalive.Answer, middleware.Trace(show)), 1))
	// Output:
	// alice keepalive/Idle Ping, 3 bytes, sent false
	// alice keepalive/Pinged Pong, 3 bytes, sent true
	// alice keepalive/Idle Done, 1 bytes, sent false
	// <nil>
}

func ExampleTime() {
	show := func(_ context.Context, m middleware.Message) { fmt.Println(m.Name, m.Took) }
	fmt.Println(pings(middleware.Wrap(keepalive.Answer, middleware.Time(show)), 2))
	// Output:
	// Ping 10ms
	// Pong 0s
	// Ping 20ms
	// Pong 0s
	// Done 20ms
	// <nil>
}

// Two pings pass at once, and then one a second.
func ExampleLimit() {
	alice := gate.NewLimiter(time.Second, 2)
	limit := middleware.Limit(func(p2p.PeerID) *gate.Limiter { return alice })
	show := func(ctx context.Context, m middleware.Message) { fmt.Println(m.Name, m.Took.Round(time.Second)) }
	fmt.Println(pings(middleware.Wrap(keepalive.Answer, limit, middleware.Time(show)), 3))
	// Output:
	// Ping 0s
	// Pong 0s
	// Ping 0s
	// Pong 0s
	// Ping 1s
	// Pong 0s
	// Done 1s
	// <nil>
}

func ExampleAccount() {
	alice := stm.NewVar(middleware.Bytes{})
	account := middleware.Account(func(p2p.PeerID) *stm.Var[middleware.Bytes] { return alice })
	fmt.Println(pings(middleware.Wrap(keepalive.Answer, account), 100))
	fmt.Printf("%+v\n", alice.Load(context.Background()))
	// Output:
	// <nil>
	// {In:377 Out:376}
}

func ExampleAuthenticate() {
	known := func(_ *stm.Tx, peer p2p.PeerID) bool { return peer == "carol" }
	serve := middleware.Wrap(keepalive.Answer, middleware.Authenticate(known))
	fmt.Println(pings(func(ctx context.Context, c p2p.Conn) error {
		fmt.Println(serve(ctx, c))
		return nil
	}, 1))
	// Output:
	// middleware: a stranger: alice
	// p2p: stream reset by the peer: shutdown
}

var errEnough = errors.New("enough")

// One of your own is told of each message, after those outside of it, and its error ends the session.
func TestOwnMiddleware(t *testing.T) {
	var order []string
	upTo := func(name string, most int) middleware.Middleware {
		return func(next middleware.Handler) middleware.Handler {
			return func(ctx context.Context, c p2p.Conn) error {
				return next(ctx, c.Tapped(func(*p2p.Session, table.Step) error {
					if order = append(order, name); len(order) > most {
						return errEnough
					}
					return env.Sleep(ctx, time.Millisecond)
				}))
			}
		}
	}
	err := pings(func(ctx context.Context, c p2p.Conn) error {
		err := middleware.Wrap(keepalive.Answer, upTo("outer", 4), upTo("inner", 5))(ctx, c)
		require.ErrorIs(t, err, errEnough)
		return nil
	}, 9)
	require.Error(t, err)
	require.Equal(t, []string{"outer", "inner", "outer", "inner", "outer"}, order)
}
