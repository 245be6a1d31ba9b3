package chainsync

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Follower walks along our chain for one client. It must keep the identity of where the client stands: one that keeps a height misses a chain
// that was rolled back and grew to the same height again.
type Follower interface {
	// Intersect moves the follower to the first of the points that is on the chain; false, and no move, if none is.
	Intersect(tx *stm.Tx, points []chain.Point) (chain.Point, bool)
	// Next takes the next step. At the chain's end it returns stm.ErrRetry. Any other error, such as chainsel.ErrPruned,
	// ends the session, and Serve returns it.
	Next(tx *stm.Tx) (chain.Step, error)
}

// Serve runs the responder's side until the client says Done (nil) or the session ends otherwise. It is the follower's only user.
func Serve(ctx context.Context, c p2p.Conn, f Follower) error {
	idle, s := NewResponder(ctx, c)
	defer func() { _ = s.Close(closeLimit) }() // if it has not ended by an error of its own, what was sent still arrives
	for {
		m, err := idle.Recv()
		if err != nil {
			return err
		}
		switch m := m.(type) {
		case *ResponderIdleRequestNext:
			idle, err = serveNext(ctx, m.Next, s, c.Stream, f)
		case *ResponderIdleFindIntersect:
			idle, err = serveIntersect(ctx, m.Next, f, m.Points)
		case *ResponderIdleDone:
			return s.Close(closeLimit)
		}
		if err != nil {
			return err
		}
	}
}

// outcome is what Follower.Next has returned. Its transaction commits even after an error, so that the follower can record a failure.
type outcome struct {
	step chain.Step
	err  error
}

// nextOutcome returns a pointer, since what is waited for lies on the stack several times.
func nextOutcome(tx *stm.Tx, f Follower) (*outcome, error) {
	step, err := f.Next(tx)
	if errors.Is(err, stm.ErrRetry) {
		return nil, stm.ErrRetry
	}
	return &outcome{step, err}, nil
}

func serveNext(ctx context.Context, can ResponderCanAwait, s *p2p.Session, stream p2p.Stream, f Follower) (idle ResponderIdle, err error) {
	next, err := stm.Atomically(ctx, func(tx *stm.Tx) (*outcome, error) {
		return stm.Select(tx,
			func(tx *stm.Tx) (*outcome, error) { return nextOutcome(tx, f) },
			func(*stm.Tx) (*outcome, error) { return nil, nil })
	})
	switch {
	case err != nil:
		return idle, err
	case next == nil:
		return serveLater(ctx, can, s, stream, f)
	case next.err != nil:
		return idle, abandon(stream, next.err)
	case next.step.Header == nil:
		return can.RollBackward(rollBackward(&next.step))
	}
	return can.RollForward(rollForward(&next.step))
}

// serveLater says that there is no step, waits for one, and gives it.
func serveLater(ctx context.Context, can ResponderCanAwait, s *p2p.Session, stream p2p.Stream, f Follower) (idle ResponderIdle, err error) {
	must, err := can.AwaitReply()
	if err != nil {
		return idle, err
	}
	next, err := p2p.Wait(ctx, s, func(tx *stm.Tx) *outcome {
		next, _ := stm.Select(tx, func(tx *stm.Tx) (*outcome, error) { return nextOutcome(tx, f) }) // it waits each time, and this saves the panic
		return next
	})
	switch {
	case err != nil:
		return idle, err
	case next.err != nil:
		return idle, abandon(stream, next.err)
	case next.step.Header == nil:
		return must.RollBackward(rollBackward(&next.step))
	}
	return must.RollForward(rollForward(&next.step))
}

// abandon resets the stream of a client that the follower cannot serve. An orderly close would look like a missing answer.
func abandon(stream p2p.Stream, cause error) error {
	stream.Reset(p2p.CodeShutdown)
	return fmt.Errorf("chainsync: serving the next step: %w", cause)
}

func rollForward(s *chain.Step) *MsgRollForward { return &MsgRollForward{Header: s.Header, Tip: s.Tip} }

func rollBackward(s *chain.Step) *MsgRollBackward { return &MsgRollBackward{To: s.To, Tip: s.Tip} }

func serveIntersect(ctx context.Context, intersect ResponderIntersect, f Follower, points []chain.Point) (idle ResponderIdle, err error) {
	at, err := stm.Query(ctx, func(tx *stm.Tx) *chain.Point {
		if p, ok := f.Intersect(tx, points); ok {
			return &p
		}
		return nil
	})
	switch {
	case err != nil:
		return idle, fmt.Errorf("chainsync: looking for an intersection: %w", err)
	case at == nil:
		return intersect.IntersectNotFound()
	}
	return intersect.IntersectFound(&MsgIntersectFound{At: *at})
}
