package attach_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/embedded"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestAQueryThatPanicsStopsNoNode(t *testing.T) {
	simulate(t, always(serveEcho), func(c *cluster) {
		startAll(c)
		withClient(c, func(e *endpoint) {
			for i := range 4 {
				_, err := e.Call(c.Ctx, nodetest.ID(i), "panic")
				require.Error(c, err)
				c.Sleep(100 * time.Millisecond)
				require.Contains(c, warning(c, i), "planted")
				require.NotContains(c, warning(c, i), "\n")
				require.ErrorContains(c, c.At[i].Warned(node.EngineWarning), "kit_test.go", "the event has the stack")
			}
			requireFullSpeed(c, 20)
			answer, err := e.Call(c.Ctx, "n0", "again")
			require.NoError(c, err)
			require.Equal(c, "again", answer)
			require.NotEmpty(c, warning(c, 0))
			c.Sleep(45 * time.Second)
			require.Empty(c, warning(c, 0))
			require.NoError(c, c.At[fullNode].Warned())
			require.Len(c, c.At[0].Warnings(), 1, "a client is no failing peer")
		})
	})
}

func TestAnAttachmentThatAlwaysFailsStopsNoNode(t *testing.T) {
	var tooMany []mesh.Session
	for i := range 17 {
		tooMany = append(tooMany, session(i, idle, idle))
	}
	for cause, attach := range map[string]attachFunc{
		`panic in "Attach": planted`: func(context.Context, *registry.Scope, *coinNode, p2p.Network) ([]mesh.Session, error) {
			panic("planted")
		},
		"indexer: planted": func(_ context.Context, s *registry.Scope, _ *coinNode, _ p2p.Network) ([]mesh.Session, error) {
			s.Go("indexer", func(context.Context) error { return errors.New("planted") })
			return nil, nil
		},
		"is the node's own":                     returning(mesh.Session{Protocol: keepalive.Protocol(), Start: idle}),
		"17 sessions have a Start, limit is 16": returning(tooMany...),
		"session 0 has no Protocol":             returning(mesh.Session{Serve: idle}),
	} {
		t.Run(cause, func(t *testing.T) {
			simulate(t, always(attach), func(c *cluster) {
				startAll(c)
				requireFullSpeed(c, 20)
				require.Contains(c, warning(c, 0), cause)
			})
		})
	}
}

func TestThePauseGrowsFromASecondToAMinute(t *testing.T) {
	var calls []time.Time
	fail := func(ctx context.Context, _ *registry.Scope, _ *coinNode, _ p2p.Network) ([]mesh.Session, error) {
		calls = append(calls, env.Now(ctx))
		return nil, errors.New("planted")
	}
	simulate(t, always(fail), func(c *cluster) {
		c.Start(0)
		for range 60 {
			c.Sleep(10 * time.Second)
			require.Contains(c, warning(c, 0), "planted")
		}
	})
	for i := range calls[1:] {
		pause := calls[i+1].Sub(calls[i])
		require.True(t, time.Second <= pause && pause <= time.Minute, pause)
	}
	require.InDelta(t, 19, len(calls), 6)
}

// A task or a session that hangs keeps its scope from ending, but must hide no failure.
func TestAFailureBesideAHangIsReported(t *testing.T) {
	released := stm.NewVar(false)
	calls := map[p2p.PeerID]int{}
	attach := func(_ context.Context, s *registry.Scope, _ *coinNode, network p2p.Network) ([]mesh.Session, error) {
		if calls[network.Self()]++; calls[network.Self()] > 1 {
			return nil, nil
		}
		s.Go("hanging", func(ctx context.Context) error { return hang(ctx, released) })
		start := func(ctx context.Context, c p2p.Conn) error {
			if c.Peer == nodetest.ID(fullNode) && env.Sleep(ctx, time.Second) == nil {
				panic("planted")
			}
			return hang(ctx, released)
		}
		return []mesh.Session{session(0, start, idle)}, nil
	}
	simulate(t, always(attach), func(c *cluster) {
		defer released.Store(c.Ctx, true)
		startAll(c)
		requireFullSpeed(c, 70)
		require.Contains(c, warning(c, 0), "planted")
		require.Equal(c, 1, calls["n0"], "two calls never overlap")
		released.Store(c.Ctx, true)
		c.Sleep(3 * time.Second)
		require.Equal(c, 2, calls["n0"])
	})
}

func TestAPanicWhileTheScopeClosesIsReported(t *testing.T) {
	attach := func(_ context.Context, s *registry.Scope, _ *coinNode, _ p2p.Network) ([]mesh.Session, error) {
		s.Go("late", func(ctx context.Context) error {
			_ = idle(ctx, p2p.Conn{})
			panic("planted")
		})
		return nil, errors.New("an error")
	}
	simulate(t, always(attach), func(c *cluster) {
		c.Start(0)
		c.Sleep(time.Second)
		require.ErrorAs(c, c.At[0].Warned(node.EngineWarning), new(*registry.PanicError))
	})
}

// Nobody takes the streams of a protocol that such a call has begun to handle.
func TestACallThatNeverReturnsIsReported(t *testing.T) {
	flood := session(0, func(_ context.Context, c p2p.Conn) error { return nil }, nil)
	stuck := func(ctx context.Context, _ *registry.Scope, _ *coinNode, network p2p.Network) ([]mesh.Session, error) {
		return nil, errors.Join(network.Handle([]string{flood.Protocol.ID()}), idle(ctx, p2p.Conn{}))
	}
	builds := []attachFunc{stuck, stuck, returning(flood), returning(flood), returning(flood)}
	simulate(t, func(i int) attachFunc { return builds[i] }, func(c *cluster) {
		startAll(c)
		c.Sleep(time.Minute)
		require.Contains(c, warning(c, 0), "has not returned")
		c.Crash(3)
		c.Start(3)
		c.Reach(c.Height(0)+2, 3)
		requireFullSpeed(c, 5)
	})
}

func TestEmbeddedStartLogsTheWarningAndTheStack(t *testing.T) {
	var log bytes.Buffer
	simulate(t, always(serveEcho), func(c *cluster) {
		c.Start(1, 2, 3)
		c.Must(registry.Run(c.Ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			cfg, err := c.Config(ctx, 0)
			c.Must(err)
			around := embedded.Config{Store: cfg.Store, Logger: slog.New(slog.NewTextHandler(&log, nil))}
			_, err = embedded.Start(ctx, s, around, func(store.Store) (config, error) { return cfg, nil })
			c.Must(err)
			withClient(c, func(e *endpoint) {
				c.Sleep(time.Second)
				_, err := e.Call(ctx, "n0", "hello")
				require.NoError(c, err)
				_, err = e.Call(ctx, "n0", "panic")
				require.Error(c, err)
				c.Sleep(time.Second)
			})
			return nil
		}, registry.WithOrderedStop(time.Minute)))
	})
	require.Regexp(t, `level=WARN .*planted.* condition=attachment_failed`, log.String())
	require.Regexp(t, `level=ERROR .*planted.*kit_test.go`, log.String())
}
