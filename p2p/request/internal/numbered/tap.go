package numbered

import (
	"context"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sync/gate"
)

// tap tells a Conn.Tap of each question, answer and failure once, with its whole size. So middleware
// that limits messages does not count the parts of a large one. A nil tap does nothing.
type tap struct {
	tell func(*p2p.Session, table.Step) error
	lock *gate.Semaphore // middleware expects one task, and a wire has a reader and a writer
}

func newTap(tell func(*p2p.Session, table.Step) error) *tap {
	if tell == nil {
		return nil
	}
	return &tap{tell, gate.NewSemaphore(1)}
}

// sending returns the Conn for the session that sends.
func (t *tap) sending(ctx context.Context, conn p2p.Conn) p2p.Conn {
	if t == nil {
		return conn
	}
	return conn.Tapped(func(s *p2p.Session, step table.Step) error {
		return t.pass(ctx, s, step, s.Sending().(*frame))
	})
}

// received is called after a frame has been read, since only that tells the size of its message.
func (t *tap) received(ctx context.Context, s *p2p.Session, p *table.Protocol, f *frame) error {
	if t == nil {
		return nil
	}
	return t.pass(ctx, s, table.Step{MessageSpec: p.Find(p.Initial, f.tag), Protocol: p.Name, State: p.Initial}, f)
}

func (t *tap) pass(ctx context.Context, s *p2p.Session, step table.Step, f *frame) error {
	if !f.begins() && f.tag != tagFailure {
		return nil
	}
	step.Bytes = 1 + max(f.size, len(f.data)) // with the tag, as for any session
	return t.lock.With(ctx, 1, func(context.Context) error { return t.tell(s, step) })
}

// await waits until the tap has let go of the message that it holds, if any.
func (t *tap) await(ctx context.Context) error {
	if t == nil {
		return nil
	}
	return t.lock.With(ctx, 1, func(context.Context) error { return nil })
}
