// Package deferred does not import stm, which this rule does not need.
package deferred

import (
	"context"
	"io"
	"net"
	"sync"

	"kit/registry"
)

type semaphore struct{}

func (*semaphore) Acquire(context.Context) error { return nil }
func (*semaphore) Release()                      {}

type view interface{ Release() }

type stream interface {
	io.Reader
	Reset(code int)
}

type incoming struct{ Stream stream }

type server struct {
	permits  *semaphore
	listener net.Listener
}

func (v *server) accept(ctx context.Context, s *registry.Scope) {
	for {
		conn, _ := v.listener.Accept()
		if v.permits.Acquire(ctx) != nil {
			conn.Close()
			return
		}
		s.Go("serve", func(context.Context) error {
			defer conn.Close()        // want `only this task releases conn, and a cancelled scope does not run it: .*registry.Acquire.* \[defer\]`
			defer v.permits.Release() // want `releases v.permits`
			return nil
		})
	}
}

func serve(s *registry.Scope, in, old incoming) {
	defer old.Stream.Reset(1)
	registry.Fork(s, "serve", func(context.Context) (int, error) {
		defer in.Stream.Reset(0) // want `releases in.Stream`
		return 0, nil
	})
}

func counted(s *registry.Scope, mu *sync.Mutex, places chan struct{}) {
	var wg sync.WaitGroup
	wg.Add(2)
	mu.Lock()
	places <- struct{}{}
	s.Go("first", func(context.Context) error {
		defer wg.Done()             // want `releases wg`
		defer mu.Unlock()           // want `releases mu`
		defer func() { <-places }() // want `releases places`
		return nil
	})
	s.Go("second", func(context.Context) error {
		defer wg.Done() // want `releases wg`
		return nil
	})
	wg.Wait()
}

func nested(ctx context.Context, open func() view) error {
	v := open()
	return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		s.Go("save", func(context.Context) error {
			defer v.Release() // want `releases v`
			return nil
		})
		return nil
	})
}
