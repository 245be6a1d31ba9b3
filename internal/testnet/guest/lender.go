package guest

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/synodkit/synod/registry"
)

var errEnded = errors.New("the attachment's libp2p host has ended")

// Lender holds what the guests of one host share.
type Lender struct {
	host    host.Host
	streams streams

	mu        sync.Mutex
	protocols map[protocol.ID]*guest // of the handlers
}

// NewLender returns the lender of a host.
func NewLender(h host.Host) *Lender {
	return &Lender{host: h, protocols: map[protocol.ID]*guest{}}
}

// Lend returns a host that ends with s.
func (l *Lender) Lend(s *registry.Scope) (host.Host, error) {
	g := &guest{lender: l, scope: s, undo: map[any]func(){}}
	_, err := registry.Acquire(s, "libp2p host",
		func(context.Context) (*guest, error) { return g, nil },
		func(context.Context, *guest) error { return g.Close() })
	if err != nil {
		return nil, err
	}
	return g, nil
}

// keep calls register, and remembers its result under a key as the way to undo it. It returns false, and
// calls nothing, once the guest has ended.
func (g *guest) keep(key any, register func() (undo func())) bool {
	g.ending.RLock()
	defer g.ending.RUnlock()
	if g.ended.Load() {
		return false
	}
	undo := register()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.undo[key] = undo
	return true
}

// release undoes what keep has remembered under a key, if anything.
func (g *guest) release(key any) {
	g.mu.Lock()
	undo := g.undo[key]
	delete(g.undo, key)
	g.mu.Unlock()
	if undo != nil {
		undo()
	}
}

// Close implements host.Host. It ends all that the guest has registered, and leaves the node's host open.
func (g *guest) Close() error {
	g.ending.Lock()
	g.ended.Store(true)
	g.ending.Unlock()

	g.mu.Lock()
	all := g.undo
	g.undo = nil
	g.mu.Unlock()
	g.lender.removeHandlers(g)
	for _, undo := range all {
		undo()
	}
	g.lender.streams.resetAll(g)
	return nil
}

// fail ends the guest's scope with an error.
func (g *guest) fail(err error) {
	if !g.ended.Load() {
		g.scope.Go("libp2p host", func(context.Context) error { return err })
	}
}

// failOnPanic must be deferred. On libp2p's goroutines a panic would end the process, and so the node.
func (g *guest) failOnPanic(what string) {
	if r := recover(); r != nil {
		g.fail(&registry.PanicError{Task: what, Value: r, Stack: debug.Stack()})
	}
}

func errNodes(what string) error {
	return fmt.Errorf("an attachment cannot %s, since the node needs it", what)
}
