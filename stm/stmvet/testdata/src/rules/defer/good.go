package deferred

import (
	"context"
	"net"
	"sync"
	"time"

	"kit/registry"
)

func (v *server) takesInside(s *registry.Scope, mu *sync.Mutex, places chan struct{}) {
	mu.Lock()
	mu.Unlock()
	s.Go("serve", func(ctx context.Context) error {
		conn, _ := v.listener.Accept()
		defer conn.Close()
		_ = v.permits.Acquire(ctx)
		defer v.permits.Release()
		mu.Lock()
		defer mu.Unlock()
		places <- struct{}{}
		defer func() { <-places }()
		return nil
	})
}

func ownedByTheScope(s *registry.Scope, h *registry.Handle, given net.Conn) {
	conn := h.Value()
	registry.Acquire(func() net.Conn { return given })
	s.Go("serve", func(context.Context) error {
		defer h.Release()
		defer conn.Close()
		defer given.Close()
		return nil
	})
}

func releasedByTheStarterToo(ctx context.Context, s *registry.Scope, deferred, watched net.Conn, in incoming, refused func() bool) {
	defer deferred.Close()
	context.AfterFunc(ctx, func() { watched.Close() })
	s.Go("serve", func(context.Context) error {
		defer deferred.Close()
		defer watched.Close()
		defer in.Stream.Reset(0)
		return nil
	})
	if refused() {
		in.Stream.Reset(0)
	}
}

type pool struct{}

func (pool) Close() {}

func (v *server) takesNothing(s *registry.Scope, p pool, timer *time.Timer, done chan struct{}, cancel func()) {
	s.Go("serve", func(ctx context.Context) error {
		defer v.listener.Close()
		defer p.Close()
		defer timer.Reset(time.Second)
		defer func() { <-done; <-ctx.Done() }()
		defer cancel()
		return nil
	})
}

type group struct{}

func (group) Go(func() error) {}

func alwaysRuns(ctx context.Context, g group, conn net.Conn) {
	g.Go(func() error { defer conn.Close(); return nil })
}

func bodyAlwaysRuns(ctx context.Context, conn net.Conn) error {
	return registry.Run(ctx, func(context.Context, *registry.Scope) error { defer conn.Close(); return nil })
}
