package advertise

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Source has the bodies to serve.
type Source interface {
	// Body is the body with this hash, as long as it is there.
	Body(tx *stm.Tx, id chain.Hash) ([]byte, bool)
}

// Serve runs the responder's side until the client says Done (nil) or the session ends otherwise.
func Serve(ctx context.Context, c p2p.Conn, src Source) error {
	idle, s := newResponder(ctx, c)
	defer func() { _ = s.Close(closeLimit) }() // its error has been returned
	for {
		m, err := idle.Recv()
		if err != nil {
			return err
		}
		switch m := m.(type) {
		case *responderIdleDone:
			return s.Close(closeLimit)
		case *responderIdleRequest:
			if idle, err = send(ctx, m.Next, m.IDs, src); err != nil {
				return err
			}
		}
	}
}

// send gives what is there, as fast as the client reads.
func send(ctx context.Context, bodies responderBodies, ids []chain.Hash, src Source) (idle responderIdle, err error) {
	for _, id := range ids {
		body, err := stm.Query(ctx, func(tx *stm.Tx) []byte {
			if b, ok := src.Body(tx, id); ok && len(b) <= BodyBytesMax {
				if b == nil {
					return []byte{} // an empty body is not a missing one
				}
				return b
			}
			return nil
		})
		if err == nil && body != nil {
			bodies, err = bodies.Body(&MsgBody{Body: body})
		}
		if err != nil {
			return idle, err
		}
	}
	return bodies.End()
}
