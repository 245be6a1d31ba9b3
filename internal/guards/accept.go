package guards

import (
	"context"
	"fmt"
	"slices"
	"sync"
)

// Acceptor routes the streams of a network to the parts of a program. Package mesh has one for each value
// that those parts use as their network.
type Acceptor interface {
	// Accepting returns the name of one of its parts, or false if all have ended.
	Accepting() (part string, ok bool)
}

type acceptorKey struct{}

// WithAcceptor returns the context with which an acceptor calls Accept, through whatever wrappers.
func WithAcceptor(ctx context.Context, a Acceptor) context.Context {
	return context.WithValue(ctx, acceptorKey{}, a)
}

// AcceptGate lets a transport refuse a call of Accept that would steal streams: that of a second acceptor,
// or a direct one beside an acceptor. Direct calls may overlap each other. The zero value is ready.
type AcceptGate struct {
	mu       sync.Mutex
	acceptor Acceptor      // the latest
	direct   []*directCall // under way
}

// directCall is a call of Accept without an acceptor.
type directCall struct {
	cancelled func() error // a cancelled call is about to return, and is no rival
}

// Enter begins a call of Accept. Unless it fails, the transport must call leave when that call ends.
func (g *AcceptGate) Enter(ctx context.Context) (leave func(), err error) {
	caller, _ := ctx.Value(acceptorKey{}).(Acceptor)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.acceptor != nil && g.acceptor != caller {
		switch part, ok := g.acceptor.Accepting(); {
		case ok && caller == nil:
			return nil, directCallError(part)
		case ok:
			return nil, fmt.Errorf("p2p: %s accepts this network's streams through another wrapper; "+
				"wrap the network once, and give that one value to all parts", part)
		}
	}
	if caller == nil {
		call := &directCall{ctx.Err}
		g.direct = append(g.direct, call)
		return func() { g.leave(call) }, nil
	}
	if slices.ContainsFunc(g.direct, func(call *directCall) bool { return call.cancelled() == nil }) {
		part, _ := caller.Accepting()
		return nil, directCallError(part)
	}
	g.acceptor = caller
	return func() {}, nil
}

func (g *AcceptGate) leave(call *directCall) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.direct = slices.DeleteFunc(g.direct, func(other *directCall) bool { return other == call })
}

func directCallError(part string) error {
	return fmt.Errorf("p2p: a direct call of Accept would take the streams of %s; replace it by mesh.Accept or mesh.Listen", part)
}
