package simnet

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Stream is one end of a stream on a [Link].
type Stream struct {
	link             *Link
	in, out          *half
	readBy, writeBy  deadline
	reading, writing call
	names            []string // of messages that are about to be written, if the run keeps a record
	content          string   // of the next message; see Describe
	details          []string // as names, with their contents
	described        string   // as content, for the details
	tapped           bool     // a session names its messages, so other data only continues one of them
	proposed         string   // the protocol, at the end that Node.Open returns
}

var errWriteClosed = errors.New("simnet: write after CloseWrite")

func newStream(l *Link, in, out *half) *Stream {
	s := &Stream{link: l, in: in, out: out}
	s.reading.body, s.writing.body = s.read, s.write
	return s
}

// dead is the error that ends the stream by force, or nil; r is what one of its halves knows of it.
func (s *Stream) dead(tx *stm.Tx, r *reset) error {
	switch {
	case r == nil:
	case !r.err.Remote, !s.in.way.clogged(tx) && s.link.world.reached(tx, r.at):
		if r.err.Remote && r.err.Code == p2p.CodeNoProtocol && s.proposed != "" {
			return fmt.Errorf("simnet: %w: %s: %w", p2p.ErrProtocol, s.proposed, r.err)
		}
		return r.err
	}
	if s.link.Down(tx) {
		return p2p.ErrGone
	}
	return nil
}

// call is a read or a write under way. There is one of each kind at most, so a stream keeps them.
type call struct {
	body  func(tx *stm.Tx) error
	p     []byte
	delay time.Duration
	n     int
	err   error
}

// run gives the result of c's transaction for p.
func (s *Stream) run(c *call, p []byte) (n int, err error) {
	c.p = p
	failed := s.link.world.do(c.body)
	n, err = c.n, first(c.err, failed)
	c.p, c.n, c.err = nil, 0, nil
	return n, err
}

// Read implements p2p.Stream.
func (s *Stream) Read(p []byte) (n int, err error) {
	if len(p) == 0 {
		return 0, nil
	}
	s.readBy.blocked.Add(1)
	defer s.readBy.blocked.Add(-1)
	if n, err = s.run(&s.reading, p); n > 0 {
		s.link.world.got(s.in, n)
	}
	return n, err
}

// read is the transaction of a Read.
func (s *Stream) read(tx *stm.Tx) error {
	c, f, ok := &s.reading, s.in.flow.Get(tx), false
	if c.n, c.err = 0, s.dead(tx, f.receiver); c.err != nil {
		return nil
	}
	if !s.in.way.clogged(tx) {
		c.n, ok = s.in.take(tx, f, c.p)
	}
	switch {
	case c.n > 0:
	case ok:
		c.err = io.EOF
	case s.readBy.over(tx):
		c.err = os.ErrDeadlineExceeded
	default:
		return stm.ErrRetry
	}
	return nil
}

// Write implements p2p.Stream.
func (s *Stream) Write(p []byte) (int, error) {
	s.writeBy.blocked.Add(1)
	defer s.writeBy.blocked.Add(-1)
	for done := 0; ; {
		delay, lost := s.link.trip()
		s.writing.delay = delay
		n, err := s.run(&s.writing, p[done:])
		if n > 0 {
			s.sent(p[done:done+n], lost)
			if count := s.out.way.sent; count != nil {
				count.Add(int64(n))
			}
		}
		done += n
		if err != nil || done == len(p) {
			return done, err
		}
	}
}

// write is the transaction of a Write: it sends what the window has room for, at least one byte.
func (s *Stream) write(tx *stm.Tx) error {
	c, f := &s.writing, s.out.flow.Get(tx)
	if c.n, c.err = 0, s.dead(tx, f.sender); c.err != nil {
		return nil
	}
	if f.eof {
		c.err = errWriteClosed
		return nil
	}
	room := min(s.link.cfg.WindowBytes-f.used, len(c.p))
	if room > 0 {
		room = cmp.Or(s.out.way.throttle(tx), s.out.way.line).fits(tx, f.turn, room, &s.link.world)
	}
	switch {
	case len(c.p) == 0:
	case room > 0:
		c.n = room
		s.out.put(tx, *f, slices.Clone(c.p[:room]), c.delay)
		s.out.way.wrote(tx)
	case s.writeBy.over(tx):
		c.err = os.ErrDeadlineExceeded
	default:
		return stm.ErrRetry
	}
	return nil
}

// CloseWrite implements p2p.Stream.
func (s *Stream) CloseWrite() (err error) {
	delay := s.link.delay()
	failed := s.link.world.do(func(tx *stm.Tx) error {
		f := s.out.flow.Get(tx)
		if err = s.dead(tx, f.sender); err == nil && !f.eof {
			s.out.put(tx, *f, nil, delay)
		}
		return nil
	})
	return first(err, failed)
}

// Reset implements p2p.Stream.
func (s *Stream) Reset(code p2p.Code) {
	delay := s.link.delay()
	_ = s.link.world.do(func(tx *stm.Tx) error { // cannot fail: it never waits, and its context is never cancelled
		in, out := *s.in.flow.Get(tx), *s.out.flow.Get(tx)
		if out.sender != nil && !out.sender.err.Remote {
			return nil
		}
		ours := &reset{err: &p2p.ResetError{Code: code}}
		if over := out.eof && s.in.ended(tx, &in); !over && out.receiver == nil {
			theirs := &reset{&p2p.ResetError{Code: code, Remote: true}, s.link.world.now(tx).Add(delay)}
			in.sender, out.receiver = theirs, theirs
		}
		in.receiver, out.sender = ours, ours
		s.in.flow.Set(tx, &in)
		s.out.flow.Set(tx, &out)
		return nil
	})
}

// Watch implements p2p.Stream: Gone reports everything anyway.
func (s *Stream) Watch() {}

// Gone implements p2p.Stream.
func (s *Stream) Gone(tx *stm.Tx) error {
	f := s.in.flow.Get(tx)
	if err := s.dead(tx, f.receiver); err != nil {
		return err
	}
	if s.in.ended(tx, f) {
		return io.EOF
	}
	return nil
}

// first is the stream's error as it is, else the world's.
func first(err, failed error) error {
	if err != nil {
		return err
	}
	return failed
}
