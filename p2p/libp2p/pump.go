package libp2p

import (
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/synodkit/synod/env"
)

// longAgo is a deadline that has passed.
func longAgo() time.Time { return time.Unix(1, 0) }

// pump sees the stream's end for Watch. If the connection tells when streams end (ends), it looks at each Watch and then, without waiting. Else it has a task, started by the
// first Watch, that lives as long as the stream and reads ahead between a Watch and the next Read; so it has until the peer has answered to our choice of
// protocol. At most one of the pump and the reader is inside libp2p's Read.
//
// It is made by hand, of a lock and a condition: what is handed over is the right to be inside a blocking Read and the deadline of that, which no
// transaction can end; and a Read that finds bytes pays for no transaction. Whoever waits in one sees Gone.
type pump struct {
	s       *stream
	mu      sync.Mutex
	turn    sync.Cond
	answer  answer    // what the peer must still say before its first byte
	ahead   []byte    // read ahead, at most aheadMax
	err     error     // what reading ended with, for ever
	started bool      // the task exists
	wanted  bool      // a Watch holds
	inside  bool      // the task is inside libp2p's Read
	direct  bool      // the reader is
	waiting bool      // a Read waits for the task to come out
	late    bool      // it came out with the waiting Read's deadline
	passed  bool      // the read deadline has, while there were bytes: the next Read says so
	stopped bool      // the stream has ended
	until   time.Time // the read deadline asked for
	armed   time.Time // the one set in libp2p
}

const aheadMax = 1024

func (p *pump) init(s *stream, a answer) { p.s, p.answer, p.turn.L = s, a, &p.mu }

// read is called by the stream's reader. What it does besides lies in functions of their own: its frame stays on the stack for as long as a session waits.
func (p *pump) read(b []byte) (int, error) {
	if n, err, done := p.enter(b); done {
		return n, err
	}
	n, err := p.raw(b)
	p.leave(n, err)
	return n, err
}

// enter gives what there is already, or makes the reader the one who is inside libp2p's Read.
func (p *pump) enter(b []byte) (n int, err error, done bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.inside && len(p.ahead) == 0 && p.err == nil && !p.late && !p.stopped {
		p.waiting = true
		p.arm(p.until)
		p.turn.Wait()
	}
	p.waiting = false
	switch {
	case p.late:
		p.late = false
		return 0, os.ErrDeadlineExceeded, true
	case len(p.ahead) > 0:
		n := copy(b, p.ahead)
		p.ahead = append(p.ahead[:0], p.ahead[n:]...)
		return n, nil, true
	case p.err != nil || p.stopped:
		return 0, p.err, true
	case p.passed:
		p.passed = false
		return 0, os.ErrDeadlineExceeded, true
	}
	p.wanted, p.direct = false, true
	p.arm(p.until)
	return 0, nil, false
}

func (p *pump) leave(n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.direct = false
	p.turn.Broadcast()
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) && n == 0 {
		p.err = err
	}
}

// hear reads what is left of the answer to our choice of protocol; without the lock.
func (p *pump) hear() error {
	if p.answer.got < len(p.answer.want) {
		if err := p.answer.read(p.s.raw); err != nil {
			return p.translate(err)
		}
		p.s.proposed.Store(false)
	}
	return nil
}

// raw reads from libp2p, past the answer; without the lock.
func (p *pump) raw(b []byte) (int, error) {
	if err := p.hear(); err != nil {
		return 0, err
	}
	if p.s.link.forgets {
		if _, err := p.s.raw.Read(b[:0]); err != nil { // waits, and takes nothing
			return 0, p.translate(err)
		}
		p.unhurried()
	}
	n, err := p.s.raw.Read(b)
	if err == nil {
		return n, nil
	}
	return n, p.translate(err)
}

// unhurried lifts the deadline before a read that finds bytes. yamux drops its window update if
// the deadline has passed, or passes while the update waits for room in a congested connection's
// send queue. The sender would then wait for ever. yamux's write timeout bounds the wait instead.
func (p *pump) unhurried() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.armed.IsZero() {
		return
	}
	p.passed = p.armed == p.until && !p.armed.After(env.Clock{}.Now())
	p.arm(time.Time{})
}

func (p *pump) translate(err error) error {
	switch {
	case err == io.EOF:
		p.s.eof.Store(true)
		return err
	case errors.Is(err, ErrProtocol):
		return err
	}
	return p.s.ioError(err)
}

// arm sets the deadline in libp2p if it is not the one set there.
func (p *pump) arm(t time.Time) {
	if t != p.armed && !p.stopped {
		p.armed = t
		_ = p.s.raw.SetReadDeadline(t) // fails only once the stream is over, which the read then says
	}
}

// setDeadline leaves libp2p alone while only the pump reads: it is not the one who must be in time.
func (p *pump) setDeadline(t time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.until, p.passed = t, false
	if !p.inside || p.waiting {
		p.arm(t)
	}
	return nil
}

// stop lets everybody inside libp2p go.
func (p *pump) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
	_ = p.s.raw.SetReadDeadline(longAgo())
	_ = p.s.raw.SetWriteDeadline(longAgo())
	p.turn.Broadcast()
}

func (p *pump) watch() {
	p.mu.Lock()
	start := !p.started && !p.stopped && p.err == nil && !p.told()
	p.wanted, p.started = true, p.started || start
	p.turn.Broadcast()
	p.mu.Unlock()
	if start { // refused once the network has ended, and the stream with it
		p.s.link.net.tasks.start("watch "+string(p.s.raw.Protocol()), p.run)
	}
}

// told says that nobody needs to be inside a read to learn of the stream's end.
func (p *pump) told() bool { return p.s.link.ends != nil && p.answer.got == len(p.answer.want) }

// look is the stream's end, if it is watched and has one.
func (p *pump) look() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.wanted {
		return nil
	}
	if !p.direct && !p.inside && p.told() {
		p.glimpse()
	}
	return p.over()
}

// glimpse looks for the end without waiting or taking anything. Bytes that nobody has read yet may hide it.
func (p *pump) glimpse() {
	if p.stopped || p.err != nil {
		return
	}
	p.arm(longAgo())
	if _, err := p.s.raw.Read(nil); err != nil {
		if err = p.translate(err); !errors.Is(err, os.ErrDeadlineExceeded) {
			p.err = err
		}
	}
}

// over is the end that Gone may report: a reset at once, and EOF when all that was read ahead has
// been taken.
func (p *pump) over() error {
	if len(p.ahead) > 0 && p.err == io.EOF {
		return nil
	}
	return p.err
}

// run is the pump's task. With a connection that tells of ends it is there for the answer only, and leaves that to a reader who comes.
func (p *pump) run(context.Context) error {
	buf := make([]byte, 256)
	p.mu.Lock()
	defer p.mu.Unlock()
	for !p.stopped && p.err == nil && !(p.s.link.ends != nil && (p.direct || p.told())) {
		if !p.wanted || p.direct || len(p.ahead) >= aheadMax {
			p.turn.Wait()
			continue
		}
		p.inside = true
		room := min(len(buf), aheadMax-len(p.ahead))
		p.mu.Unlock()
		n, err := 0, p.hear()
		if err == nil && !p.told() {
			n, err = p.raw(buf[:room])
		}
		p.mu.Lock()
		p.inside = false
		p.took(buf[:n], err)
		if p.told() {
			p.glimpse()
		}
		if over := p.over(); over != nil && !p.stopped {
			p.mu.Unlock()
			p.s.publish(over)
			p.mu.Lock()
		}
		p.turn.Broadcast()
	}
	p.started = false
	return nil
}

// took records what one read brought.
func (p *pump) took(b []byte, err error) {
	p.ahead = append(p.ahead, b...)
	switch {
	case err == nil:
	case !errors.Is(err, os.ErrDeadlineExceeded):
		p.err = err
	case p.waiting && p.armed == p.until:
		p.late = len(p.ahead) == 0
	default: // a deadline armed before the Watch: nobody waits, so nobody is late
		p.arm(time.Time{})
	}
	if p.waiting {
		p.wanted = false
	}
}
