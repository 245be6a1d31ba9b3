package slowclients

import (
	"context"
	"io"
	"maps"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodkit/synod/env"
)

const (
	grace     = time.Second
	fullPause = 10 * time.Millisecond // between two looks for room
)

// Limit returns a listener for server that has at most limit connections open. It wraps the server's
// Handler and sets its ConnContext.
func Limit(ctx context.Context, server *http.Server, inner net.Listener, limit int) net.Listener {
	server.ConnContext = func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) }
	server.Handler = watch(server.Handler)
	open, cancel := env.WithCancel(env.WithoutCancel(ctx))
	pause := func() error { return env.Sleep(open, fullPause) }
	return &listener{Listener: inner, limit: limit, clock: env.ClockOf(ctx), pause: pause, cancel: cancel, conns: map[*conn]struct{}{}}
}

type listener struct {
	net.Listener
	limit  int
	clock  env.Clock
	pause  func() error // fails after cancel
	cancel func()

	mu    sync.Mutex
	conns map[*conn]struct{}
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	for slowest, full := l.slowest(); full; slowest, full = l.slowest() {
		if slowest != nil {
			_ = slowest.Close() // its place is free in any case
		} else if l.pause() != nil {
			return nil, net.ErrClosed
		}
	}
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &conn{Conn: socket, listener: l}
	c.reading.Store(l.due())
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[c] = struct{}{}
	return c, nil
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.cancel()
	return l.Listener.Close()
}

// due returns when the grace for a wait that begins now is over.
func (l *listener) due() int64 { return int64(l.clock.Elapsed() + grace) }

// slowest returns the connection to close, if the listener is full and one is overdue.
func (l *listener) slowest() (slowest *conn, full bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.conns) < l.limit {
		return nil, false
	}
	earliest := int64(l.clock.Elapsed())
	for c := range maps.Keys(l.conns) {
		if due := max(c.reading.Load(), c.writing.Load()); due != 0 && due < earliest {
			slowest = c
			earliest = due
		}
	}
	return slowest, true
}

type connKey struct{}

type conn struct {
	net.Conn
	listener         *listener
	reading, writing atomic.Int64 // see listener.due; 0 while the server does not wait
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (int, error) {
	c.writing.Store(c.listener.due())
	defer c.writing.Store(0)
	return c.Conn.Write(p)
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.listener.mu.Lock()
	delete(c.listener.conns, c)
	c.listener.mu.Unlock()
	return c.Conn.Close()
}

// watch notes when a whole request has arrived. The socket's reads do not tell, because the server
// also reads while a handler runs.
func watch(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := r.Context().Value(connKey{}).(*conn)
		defer func() { c.reading.Store(c.listener.due()) }()
		if r.Body == http.NoBody {
			c.reading.Store(0)
		} else {
			c.reading.Store(c.listener.due())
			r = new(*r) // the server inspects the type of the original's body
			r.Body = body{r.Body, c}
		}
		next.ServeHTTP(w, r)
	})
}

type body struct {
	io.ReadCloser
	conn *conn
}

// Read implements io.Reader.
func (b body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		b.conn.reading.Store(0)
	}
	return n, err
}
