package attach

import (
	"context"
	"runtime"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sync/gate"
)

// pacer lets in the peers' messages only as fast as the processors get through them.
//
// Go's scheduler has no priorities. A request.Endpoint starts a task for each call, so twenty clients could
// keep thousands runnable, and each step of a vote would wait for them all. The accounts do not see that work,
// and a limit on running replies would let those that merely wait keep out the others. So messages pass one at
// a time, and each first yields to the tasks that can run. The surplus stays in the peers' streams.
type pacer struct {
	trusted, others *gate.Semaphore // a validator does not queue behind clients
}

func newPacer() pacer { return pacer{gate.NewSemaphore(1), gate.NewSemaphore(1)} }

// paced returns a side that waits for its turn before each message of the peer.
func (p pacer) paced(run side) side {
	return func(ctx context.Context, c p2p.Conn) error {
		return run(ctx, c.Tapped(func(s *p2p.Session, step table.Step) error {
			if step.Sent {
				return nil
			}
			if err := s.Flush(); err != nil { // a tap may wait only after that
				return err
			}
			turn := p.others
			if c.IsTrusted(ctx) {
				turn = p.trusted
			}
			return turn.With(ctx, 1, func(context.Context) error {
				runtime.Gosched()
				return nil
			})
		}))
	}
}
