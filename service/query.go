package service

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Query names a linearizable query with an argument of type Q and an answer of type A, which are
// encoded like commands. Replicas and clients share it as a constant:
//
//	const balance service.Query[string, int] = "balance"
type Query[Q, A any] string

// Handler answers one [Query]. See Config.Queries.
type Handler struct {
	name   string
	answer func(ctx context.Context, argument []byte, wait bool) ([]byte, error)
	err    error
}

var errWouldWait = errors.New("the query would wait")

// Handle returns the handler that runs f as a transaction, which must not change the state. If f
// waits, the query is a watch. The text of its error reaches the caller under [ErrRejected], and so
// does the value of its panic.
func (q Query[Q, A]) Handle(f func(tx *stm.Tx, argument Q) (A, error)) Handler {
	codecs, err := newCodecs[Q, A]()
	answer := func(ctx context.Context, raw []byte, wait bool) ([]byte, error) {
		return codecs.run(raw, func(argument Q) (_ A, err error) {
			defer rejectPanic(&err)
			a, err := stm.Atomically(ctx, func(tx *stm.Tx) (A, error) {
				if wait {
					return f(tx, argument)
				}
				return stm.Select(tx,
					func(tx *stm.Tx) (A, error) { return f(tx, argument) },
					func(*stm.Tx) (zero A, _ error) { return zero, errWouldWait })
			})
			if ctx.Err() != nil || errors.Is(err, errWouldWait) || errors.Is(err, store.ErrClosed) || errors.Is(err, store.ErrFailed) {
				return a, err
			}
			return a, Reject(err)
		})
	}
	return Handler{string(q), answer, err}
}

// rejectPanic keeps one argument from stopping each replica that its caller turns to.
func rejectPanic(err *error) {
	if r := recover(); seam.IsKill(r) {
		panic(r)
	} else if r != nil {
		*err = Reject(fmt.Errorf("service: the query's handler panicked: %v", r))
	}
}

// Caller is a [Client] or a [Replica] of any types.
type Caller interface{ requests() *sender }

// Ask returns the query's answer. It waits as long as the handler does, or until ctx ends, and moves
// to another replica if its own fails or is cut off.
func (q Query[Q, A]) Ask(ctx context.Context, c Caller, argument Q) (zero A, err error) {
	defer c.requests().observe(ctx, "query", string(q))(&err)
	codecs, err := newCodecs[Q, A]()
	if err != nil {
		return zero, err
	}
	raw, err := codecs.encodeCommand(argument, session.CommandBytesMax)
	if err != nil {
		return zero, err
	}
	for first := true; ; first = false {
		response, err := c.requests().call(ctx, wire.Request{Op: wire.Query, Name: string(q), Body: raw, Forwarded: first})
		if err != nil || len(response.Body) > 0 {
			return codecs.decodeResult(response.Body, err)
		}
	}
}

// query returns no answer and no error if the handler still waits when ctx ends. The caller asks
// again, and the next barrier shows whether this replica is still up to date.
func (g *group) query(ctx context.Context, request wire.Request) ([]byte, error) {
	h, err := g.handler(request.Name)
	if err != nil {
		return nil, err
	}
	if err := g.barrier(ctx, request.Within); err != nil {
		return nil, err
	}
	return h.run(ctx, request.Body, !request.Forwarded)
}

func (g *group) handler(name string) (Handler, error) {
	i := slices.IndexFunc(g.config.Queries, func(h Handler) bool { return h.name == name })
	if i < 0 {
		return Handler{}, fmt.Errorf("%w: %s has no query %q in Config.Queries", ErrInvalid, g.self, name)
	}
	return g.config.Queries[i], nil
}

// run returns no answer and no error if the handler waits and must not, or when ctx ends.
func (h Handler) run(ctx context.Context, argument []byte, wait bool) ([]byte, error) {
	answer, err := h.answer(ctx, argument, wait)
	if err != nil && ctx.Err() == nil && !errors.Is(err, errWouldWait) {
		return nil, unavailable("%v", err)
	}
	return answer, nil
}
