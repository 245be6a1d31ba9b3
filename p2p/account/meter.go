package account

import (
	"context"
	"sync"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/stm"
)

const (
	postEvery = 10 * time.Second
	postLoad  = 1e-3 // of a second's capacity: 64 KiB, unless Config says otherwise
)

// handler runs one side of a session.
type handler = func(context.Context, p2p.Conn) error

func (a *accounts) Meter(protocol string) func(next handler) handler {
	return a.around(protocol, false)
}

func (a *accounts) Count(protocol string) func(next handler) handler { return a.around(protocol, true) }

func (a *accounts) around(protocol string, ours bool) func(next handler) handler {
	return func(next handler) handler {
		return func(ctx context.Context, c p2p.Conn) error {
			s, end := a.Open(ctx, c.Stream, Usage{Peer: c.Peer, Protocol: protocol, Ours: ours})
			defer end()
			c.Stream = s
			return next(ctx, c)
		}
	}
}

func (a *accounts) Open(ctx context.Context, s p2p.Stream, u Usage) (accounted p2p.Stream, end func()) {
	u = Usage{Peer: u.Peer, Protocol: u.Protocol, Ours: u.Ours}
	shielded := env.WithoutCancel(ctx) // nothing here waits, and a session that ends must be counted
	id, _ := stm.Query(shielded, func(tx *stm.Tx) uint64 {
		id := a.next.Get(tx)
		a.next.Set(tx, id+1)
		if !u.Ours {
			u.Waited = a.hold(tx, u.Peer)
		}
		a.sessions.Set(tx, a.sessions.Get(tx).Set(id, &u))
		return id
	})
	if u.Waited > 0 {
		_ = env.Sleep(ctx, u.Waited) // who is cancelled finds the stream reset
	}
	m := new(prober)
	*m = prober{meter{Stream: a.LimitUpload(ctx, s, u.Peer), clock: env.ClockOf(ctx), of: a, settle: func(d deed, more cost) (wait time.Duration) {
		wait = a.post(shielded, id, more, d == moving, m.pushed != nil && m.pushed())
		switch {
		case wait > 0:
			_ = env.Sleep(ctx, wait) // who is cancelled finds the stream reset
		case d == closing:
			_ = stm.Do(shielded, func(tx *stm.Tx) error { a.sessions.Set(tx, a.sessions.Get(tx).Delete(id)); return nil })
		}
		return wait
	}}}
	m.posted = m.clock.Elapsed()
	if _, ok := s.(p2p.Prober); ok {
		return m, m.end
	}
	return &m.meter, m.end
}

// prober is a meter on a stream that can tell whether its peer is there.
type prober struct{ meter }

// Probe implements p2p.Prober.
func (p *prober) Probe() error { return p.Stream.(p2p.Prober).Probe() }

// Tap is that of a simulated stream, by which a record of the simulation names messages; nil for others.
func (m *meter) Tap() func(*p2p.Session, table.Step) error {
	if s, ok := m.Stream.(interface {
		Tap() func(*p2p.Session, table.Step) error
	}); ok {
		return s.Tap()
	}
	return nil
}

// deed is what a session is about to do when it tells what it has cost.
type deed uint8

const (
	waiting deed = iota // for something else than the peer
	moving              // bytes from or to the peer: here it is kept waiting
	closing
)

// cost is what a session has cost since it last told.
type cost struct {
	read, written, held int // bytes
	handling            time.Duration
}

// meter is a p2p.Stream that counts. There is one for as long as each session lives, so it is small, and so
// are the frames of its methods, which lie on the stack while the session waits.
type meter struct {
	p2p.Stream
	clock  env.Clock
	of     *accounts
	settle func(d deed, more cost) (wait time.Duration) // posts, and waits
	until  time.Time                                    // the read deadline as it was set
	pushed func() bool                                  // see MeterPushed; may be nil

	// One task may read while another writes, as those of a request.Endpoint do. Nothing waits, or even
	// reads the clock, while it holds mu.
	mu       sync.Mutex
	more     cost
	posted   time.Duration // when it last told; by the clock's Elapsed, as the next
	since    time.Duration // when what was read began to be handled
	handling bool          // it is
	reading  bool          // a Read is under way
}

func (m *meter) setPushed(applies func() bool) { m.pushed = applies }

// Read implements p2p.Stream. It waits first if the peer has taken more than its share, and puts off the deadline by as much.
func (m *meter) Read(p []byte) (int, error) {
	if err := m.enter(len(p)); err != nil {
		return 0, err
	}
	n, err := m.Stream.Read(p)
	m.took(n)
	return n, err
}

func (m *meter) enter(held int) error {
	now, _ := m.rest()
	m.mu.Lock()
	m.more.held, m.reading = held, true
	m.handling = false // a Write may have ended just now
	m.mu.Unlock()
	if wait := m.tell(moving, now); wait > 0 && !m.until.IsZero() {
		return m.SetReadDeadline(m.until.Add(wait))
	}
	return nil
}

func (m *meter) took(n int) {
	m.mu.Lock()
	m.more.read += n
	m.reading = false
	m.mu.Unlock()
	if n > 0 {
		m.handle()
	}
}

// handle begins or resumes the handling of what was read, unless another task waits to read more.
func (m *meter) handle() {
	now := m.clock.Elapsed()
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.reading {
		m.since, m.handling = now, true
	}
}

// Write implements p2p.Stream. Then it may wait, as Read does before: one request may ask for very much. The time that writing takes is the network's.
func (m *meter) Write(p []byte) (int, error) {
	_, handling := m.rest()
	n, err := m.Stream.Write(p)
	m.mu.Lock()
	m.more.written += n
	m.mu.Unlock()
	m.tell(moving, m.clock.Elapsed())
	if handling {
		m.handle()
	}
	return n, err
}

// Watch implements p2p.Stream: who calls it is about to wait.
func (m *meter) Watch() {
	now, _ := m.rest()
	m.tell(waiting, now)
	m.Stream.Watch()
}

// SetReadDeadline implements p2p.Stream.
func (m *meter) SetReadDeadline(t time.Time) error {
	m.until = t
	return m.Stream.SetReadDeadline(t)
}

// rest ends the handling of what was read. It says what time it is, and whether there was any.
func (m *meter) rest() (now time.Duration, handled bool) {
	now = m.clock.Elapsed()
	m.mu.Lock()
	defer m.mu.Unlock()
	if handled = m.handling; handled {
		m.more.handling += max(now-m.since, 0) // the other task may have read the clock later
		m.handling = false
	}
	return now, handled
}

// tell posts what has come together, unless it is little and the last time was just now.
func (m *meter) tell(d deed, now time.Duration) (wait time.Duration) {
	m.mu.Lock()
	more := m.more
	due := now-m.posted >= postEvery || m.of.weight(more) >= postLoad
	if due {
		m.more, m.posted = cost{held: more.held}, now
	}
	m.mu.Unlock()
	if !due {
		return 0
	}
	return m.settle(d, more)
}

func (m *meter) end() {
	m.rest()
	m.mu.Lock()
	more := m.more
	m.mu.Unlock()
	m.settle(closing, more)
}
