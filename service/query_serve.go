package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// query returns no answer and no error if the handler still waits when ctx ends. The caller asks
// again, and the next barrier shows whether this replica is still up to date.
func (s *server) query(ctx context.Context, request wire.Request) ([]byte, error) {
	h, err := s.handler(request.Name)
	if err != nil {
		return nil, err
	}
	if err := s.barriers.wait(ctx, request.Within); err != nil {
		return nil, err
	}
	return s.runHandler(ctx, h, request, !request.Forwarded)
}

func (s *server) handler(name string) (Handler, error) {
	i := slices.IndexFunc(s.config.Queries, func(h Handler) bool { return h.name == name })
	if i < 0 {
		return Handler{}, fmt.Errorf("%w: %s has no query %q in Config.Queries", ErrInvalid, s.self, name)
	}
	return s.config.Queries[i], nil
}

// runHandler returns no answer and no error if the handler waits and must not, or when ctx ends.
func (s *server) runHandler(ctx context.Context, h Handler, request wire.Request, wait bool) ([]byte, error) {
	read := h.bind(cmp.Or(request.Caller, s.self), request.Body)
	if !wait {
		read = read.withoutWaiting
	}
	encode, refusal, err := s.readIfFit(ctx, read)
	switch {
	case refusal != nil:
		return nil, refusal
	case err == nil:
		return encode(), nil
	case ctx.Err() != nil || errors.Is(err, errWouldWait):
		return nil, nil
	case errors.Is(err, store.ErrClosed) || errors.Is(err, store.ErrFailed) || errors.Is(err, errStoreRead):
		return nil, unavailable("%v", err)
	case h.denies && errors.Is(err, ErrDenied):
		return nil, marked(errors.New(err.Error()), ErrDenied)
	}
	return rejectedResult(Reject(err))
}

// readIfFit runs a reader as a transaction, which ends with a refusal as soon as this member has diverged.
// A panic becomes the error, or one argument would stop each replica that its caller turns to.
func (s *server) readIfFit(ctx context.Context, read reader) (encode func() []byte, refusal, err error) {
	defer func() {
		if r := recover(); seam.IsKill(r) {
			panic(r)
		} else if r != nil {
			err = fmt.Errorf("service: the query's handler panicked: %v", r)
		}
	}()
	encode, err = stm.Atomically(ctx, func(tx *stm.Tx) (func() []byte, error) {
		refusal = s.fitness.refusal(tx)
		if refusal != nil {
			return nil, nil
		}
		return read(tx)
	})
	return encode, refusal, err
}

// watchBundle answers a wire.Watch. A query that fails has stopped waiting too: its caller gets the error
// when it asks.
func (s *server) watchBundle(ctx context.Context, request wire.Request) ([]byte, error) {
	if request.Forwarded { // the follower is not their caller, so they would run with its rights
		return nil, fmt.Errorf("%w: watches are not forwarded", ErrInvalid)
	}
	queries, err := wire.DecodeWatched(request.Body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	readers := make([]reader, len(queries))
	for i, q := range queries {
		h, err := s.handler(q.Name)
		if err != nil {
			return []byte{byte(i)}, nil
		}
		readers[i] = h.bind(request.Caller, q.Argument)
	}
	if err := s.barriers.wait(ctx, request.Within); err != nil {
		return nil, err
	}
	var running int
	encode, refusal, err := s.readIfFit(ctx, func(tx *stm.Tx) (func() []byte, error) {
		var ready []byte
		for running = range readers {
			if _, err := readers[running].withoutWaiting(tx); !errors.Is(err, errWouldWait) {
				ready = append(ready, byte(running))
			}
		}
		if len(ready) == 0 {
			return nil, stm.ErrRetry
		}
		return func() []byte { return ready }, nil
	})
	switch {
	case refusal != nil || ctx.Err() != nil:
		return nil, refusal
	case err != nil: // its handler has panicked
		return []byte{byte(running)}, nil
	}
	return encode(), nil
}
