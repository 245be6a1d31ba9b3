package middleware

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
	"github.com/synodkit/synod/trace"
)

// Handler runs one side of a protocol on a new stream, until the session ends.
type Handler = func(ctx context.Context, c p2p.Conn) error

// Middleware makes of a handler one that does more.
type Middleware = func(next Handler) Handler

// Wrap puts middleware round a handler, the first outermost.
func Wrap(h Handler, around ...Middleware) Handler {
	for _, m := range slices.Backward(around) {
		h = m(h)
	}
	return h
}

// Message is one that passed.
type Message struct {
	Peer p2p.PeerID
	table.Step
	Took time.Duration `help:"From one message of a session to the next."` // how long whoever sent it let the other wait. From Time alone
}

// Kind is the protocol and the state in which the message was sent: for metrics.
func (m Message) Kind() string { return m.Protocol + "/" + string(m.State) }

// LogValue writes the message's name in place of its whole specification.
func (m Message) LogValue() slog.Value {
	name := ""
	if m.MessageSpec != nil {
		name = m.Name
	}
	return slog.GroupValue(slog.String("peer", string(m.Peer)), slog.String("messageSpec", name), slog.String("protocol", m.Protocol),
		slog.String("state", string(m.State)), slog.Int("bytes", m.Bytes), slog.Bool("sent", m.Sent), slog.Duration("took", m.Took))
}

// Trace emits every message.
func Trace(t trace.Tracer[Message]) Middleware {
	return each(func(ctx context.Context, s *p2p.Session, st table.Step) error {
		t.Emit(ctx, Message{Peer: s.Peer(), Step: st})
		return nil
	})
}

// Time emits every message with the time since the one before. With messages sent ahead, that is not what one of them took.
func Time(t trace.Tracer[Message]) Middleware {
	return func(next Handler) Handler {
		return func(ctx context.Context, c p2p.Conn) error {
			last := env.Now(ctx)
			return next(ctx, c.Tapped(func(s *p2p.Session, st table.Step) error {
				now := env.Now(ctx)
				t.Emit(ctx, Message{Peer: s.Peer(), Step: st, Took: now.Sub(last)})
				last = now
				return nil
			}))
		}
	}
}

// Limit makes a peer's messages wait for tokens, one each, before their bodies are read: who sends too fast is read more slowly, and feels it in the stream. of
// gives the limiter of a peer, which several sessions may share.
func Limit(of func(p2p.PeerID) *gate.Limiter) Middleware {
	return each(func(ctx context.Context, s *p2p.Session, st table.Step) error {
		if st.Sent {
			return nil
		}
		l := of(s.Peer())
		if ok, err := stm.Query(ctx, func(tx *stm.Tx) bool { return l.Allow(tx, 1) }); ok || err != nil {
			return err
		}
		if err := s.Flush(); err != nil {
			return err
		}
		return l.Wait(ctx, 1)
	})
}

// Account adds the bytes of each message to a Var, as what came and what went.
func Account(of func(p2p.PeerID) *stm.Var[Bytes]) Middleware {
	return each(func(ctx context.Context, s *p2p.Session, st table.Step) error {
		return stm.Do(ctx, func(tx *stm.Tx) error {
			of(s.Peer()).Update(tx, func(b Bytes) Bytes { return b.plus(st) })
			return nil
		})
	})
}

// Bytes are what has passed, by the sizes that count for a state's limit.
type Bytes struct{ In, Out uint64 }

func (b Bytes) plus(st table.Step) Bytes {
	if st.Sent {
		return Bytes{b.In, b.Out + uint64(st.Bytes)}
	}
	return Bytes{b.In + uint64(st.Bytes), b.Out}
}

// ErrStranger says that a peer was refused before its session began.
var ErrStranger = errors.New("middleware: a stranger")

// Authenticate lets only peers in that are known at the session's beginning: others' streams are reset. The transport has proven who a peer is; this is about
// whether it may speak this protocol. The writes of known are undone if it refuses.
func Authenticate(known func(tx *stm.Tx, peer p2p.PeerID) bool) Middleware {
	return func(next Handler) Handler {
		return func(ctx context.Context, c p2p.Conn) error {
			err := stm.Do(ctx, func(tx *stm.Tx) error {
				if !known(tx, c.Peer) {
					return fmt.Errorf("%w: %s", ErrStranger, c.Peer)
				}
				return nil
			})
			if err == nil {
				return next(ctx, c)
			}
			c.Stream.Reset(p2p.CodeShutdown)
			return err
		}
	}
}

// each is a middleware that is told of every message.
func each(tap func(ctx context.Context, s *p2p.Session, st table.Step) error) Middleware {
	return func(next Handler) Handler {
		return func(ctx context.Context, c p2p.Conn) error {
			return next(ctx, c.Tapped(func(s *p2p.Session, st table.Step) error { return tap(ctx, s, st) }))
		}
	}
}
