package libp2p

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/synodkit/synod/env"
)

const (
	pieceBytes  = 32<<10 - 64 // with a frame's head it fills two records of TLS
	shortBytes  = 4 << 10     // what is no longer goes at once
	queuedBytes = 32 << 10    // while there are so many, what is longer waits
	queuedFor   = time.Second // at most, each piece: whoever writes may have a deadline
)

// outlet is what yamux has been given and has not written yet. It writes in the order in which it was given, and takes as much as the peer's windows allow: on a slow line a
// header would wait for all of that. So who has much to say gives it piece by piece, each when little is before it.
type outlet struct {
	mu             sync.Mutex
	changed        sync.Cond
	given, written int64 // bytes of streams, since the connection began
}

func newOutlet() *outlet {
	o := new(outlet)
	o.changed.L = &o.mu
	return o
}

// wait returns when little is left of what yamux had been given before, or the writer is let go. What it is given meanwhile does not count: else streams that always have
// something short to say would keep one with much from saying anything.
func (o *outlet) wait(s *outStream) {
	o.mu.Lock()
	defer o.mu.Unlock()
	enough := o.given - queuedBytes
	if o.written > enough {
		return
	}
	ctx, cancel := env.WithTimeout(context.Background(), queuedFor)
	defer cancel()
	defer env.AfterFunc(ctx, func() { o.change(func() {}) })()
	for o.written <= enough && !s.late && ctx.Err() == nil {
		o.changed.Wait()
	}
}

// change has all who wait look again.
func (o *outlet) change(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
	o.changed.Broadcast()
}

// wrote says that yamux has written bytes of a stream.
func (o *outlet) wrote(n int) { o.change(func() { o.written += int64(n) }) }

// gave says that it has been given some.
func (o *outlet) gave(n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.given += int64(n)
}

// end lets all go, for ever: what they write then fails.
func (o *outlet) end() { o.change(func() { o.written = math.MaxInt64 / 2 }) }

// outStream gives what is written to it through the connection's outlet.
type outStream struct {
	network.MuxedStream
	outlet *outlet
	late   bool // the deadline was set into the past: whoever is writing is to return. Under the outlet's lock
}

// Write implements network.MuxedStream.
func (s *outStream) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		piece := p[n:min(n+pieceBytes, len(p))]
		if len(piece) > shortBytes {
			s.outlet.wait(s)
		}
		var m int
		m, err = s.MuxedStream.Write(piece)
		s.outlet.gave(m)
		n += m
	}
	return n, err
}

// SetDeadline implements network.MuxedStream.
func (s *outStream) SetDeadline(t time.Time) error {
	defer s.hurry(t) // afterwards, so that a woken writer finds the deadline
	return s.MuxedStream.SetDeadline(t)
}

// SetWriteDeadline implements network.MuxedStream.
func (s *outStream) SetWriteDeadline(t time.Time) error {
	defer s.hurry(t) // as in SetDeadline
	return s.MuxedStream.SetWriteDeadline(t)
}

func (s *outStream) hurry(t time.Time) {
	late := !t.IsZero() && !t.After(env.Clock{}.Now())
	s.outlet.change(func() { s.late = late })
}
