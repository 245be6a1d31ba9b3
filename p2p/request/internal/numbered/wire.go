package numbered

import (
	"cmp"
	"context"
	"errors"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
)

// wire is one end of a stream of *frames. A p2p.Session has one speaker at a time, so each direction
// gets a session of its own. Those frame the bytes, limit stalled writes and report malformed frames.
type wire struct {
	conn    p2p.Conn
	role    table.Agency
	ours    *table.Protocol
	theirs  *table.Protocol
	tap     *tap
	out     *outbox
	receive func(*frame) error          // takes the peer's frames
	flushed func([]frame)               // is told of ours after their write; it may be nil
	watch   func(context.Context) error // runs beside the reader and the writer
}

func newWire(kind Kind, role table.Agency, conn p2p.Conn) *wire {
	peer := table.Initiator + table.Responder - role
	w := &wire{conn: conn, role: role, ours: direction(kind.Name, role), theirs: direction(kind.Name, peer), tap: newTap(conn.Tap)}
	w.conn.Tap = nil // it is told of messages, and a session would tell it of *frames
	return w
}

// run carries frames until the stream, receive or watch fails, or ctx ends. It resets the stream, and
// returns why.
func (w *wire) run(ctx context.Context) error {
	defer w.conn.Stream.Reset(p2p.CodeShutdown)
	var watched, written, read error
	crash := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		s.Go("watch", func(ctx context.Context) error {
			defer s.Stop()
			watched = w.report(ctx, w.watch(ctx))
			return nil
		})
		s.Go("write", func(ctx context.Context) error {
			defer s.Stop()
			written = w.write(ctx)
			return nil
		})
		read = w.read(ctx)
		return nil
	})
	return cmp.Or(crash, ctx.Err(), cause(watched), cause(read), cause(written), read)
}

// cause returns err, or nil if that only echoes the end of another task of the wire.
func cause(err error) error {
	var reset *p2p.ResetError
	if errors.Is(err, context.Canceled) || errors.As(err, &reset) && !reset.Remote {
		return nil
	}
	return err
}

func (w *wire) write(ctx context.Context) error {
	s := p2p.NewSession(ctx, w.ours, w.role, w.tap.sending(w.conn))
	defer w.close(s)
	return w.out.drain(ctx, w.conn.Stream.Gone, func(batch []frame) error {
		if err := w.tap.hold(ctx, batch, func() error { return send(s, batch) }); err != nil {
			return err
		}
		if err := s.Flush(); err != nil {
			return err
		}
		if w.flushed != nil {
			w.flushed(batch)
		}
		return nil
	})
}

func send(s *p2p.Session, batch []frame) error {
	for i := range batch {
		if err := s.Send(&batch[i]); err != nil {
			return err
		}
	}
	return nil
}

func (w *wire) read(ctx context.Context) error {
	s := p2p.NewSession(ctx, w.theirs, w.role, w.conn)
	defer w.close(s)
	for {
		m, err := s.Recv()
		if err != nil {
			return err
		}
		f := m.(*frame)
		if err := w.tap.received(ctx, s, w.theirs, f); err != nil {
			return err
		}
		if err := w.receive(f); err != nil {
			return w.report(ctx, err)
		}
	}
}

// close frees a session. The reset comes first, since Close would wait for the peer's end.
func (w *wire) close(s *p2p.Session) {
	w.conn.Stream.Reset(p2p.CodeShutdown)
	_ = s.Close(0) // it reports the reset
}

// report returns err. If that is a breach, it first tells the peer and Conn.Report, as a session does.
func (w *wire) report(ctx context.Context, err error) error {
	var v *p2p.Violation
	if !errors.As(err, &v) {
		return err
	}
	v.Peer, v.Protocol, v.State = w.conn.Peer, w.theirs.Name, w.theirs.Initial
	w.conn.Stream.Reset(p2p.CodeViolation)
	if w.conn.Report != nil {
		w.conn.Report(env.WithoutCancel(ctx), v)
	}
	return v
}
