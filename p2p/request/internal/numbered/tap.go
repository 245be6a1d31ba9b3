package numbered

import (
	"context"
	"slices"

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

// sending returns the Conn for the session that sends, which must do so within hold.
func (t *tap) sending(conn p2p.Conn) p2p.Conn {
	if t == nil {
		return conn
	}
	return conn.Tapped(func(s *p2p.Session, step table.Step) error {
		return t.pass(s, step, s.Sending().(*frame))
	})
}

// hold keeps the reader out of the tap while send passes a batch. If the two took turns, the batch
// would wait once for each of its messages while a limiter holds the reader.
func (t *tap) hold(ctx context.Context, batch []frame, send func() error) error {
	if t == nil || !slices.ContainsFunc(batch, isTapped) {
		return send()
	}
	return t.lock.With(ctx, 1, func(context.Context) error { return send() })
}

// received is called after a frame has been read, since only that tells the size of its message.
func (t *tap) received(ctx context.Context, s *p2p.Session, p *table.Protocol, f *frame) error {
	if t == nil || !isTapped(*f) {
		return nil
	}
	step := table.Step{MessageSpec: p.Find(p.Initial, f.tag), Protocol: p.Name, State: p.Initial}
	return t.lock.With(ctx, 1, func(context.Context) error { return t.pass(s, step, f) })
}

func isTapped(f frame) bool { return f.begins() || f.tag == tagFailure }

func (t *tap) pass(s *p2p.Session, step table.Step, f *frame) error {
	if !isTapped(*f) {
		return nil
	}
	step.Bytes = 1 + max(f.size, len(f.data)) // with the tag, as for any session
	return t.tell(s, step)
}

// await waits until the tap has let go of the message that it holds, if any.
func (t *tap) await(ctx context.Context) error {
	if t == nil {
		return nil
	}
	return t.lock.With(ctx, 1, func(context.Context) error { return nil })
}
