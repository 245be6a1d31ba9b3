package lossy

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/topic"
)

// Serve runs the responder's side: it sends what is published, until the peer says Done (nil) or the session ends otherwise.
func Serve(ctx context.Context, c p2p.Conn, from *topic.Subscription[[]byte]) error {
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
		case *responderIdleGrant:
			if idle, err = spend(ctx, s, m.Next, int(m.Credits), from); err != nil {
				return err
			}
		}
	}
}

// published is what a topic gives: a message, or why there will be none.
type published struct {
	item topic.Item[[]byte]
	err  error
}

// spend sends a message for each credit.
func spend(ctx context.Context, s *p2p.Session, streaming responderStreaming, credits int, from *topic.Subscription[[]byte]) (idle responderIdle, err error) {
	missed := 0
	for credits > 0 {
		next, err := p2p.Wait(ctx, s, func(tx *stm.Tx) published {
			item, err := from.Take(tx)
			return published{item, err}
		})
		if err == nil {
			err = next.err
		}
		if err != nil {
			return idle, err
		}
		missed += next.item.Missed
		if len(next.item.Value) > BytesMax {
			missed++
			continue
		}
		if streaming, err = streaming.Message(&MsgMessage{Missed: uint32(min(missed, missedMax)), Body: next.item.Value}); err != nil {
			return idle, err
		}
		missed = 0
		credits--
	}
	return streaming.Spent()
}

// Receive runs the initiator's side until ctx or the session ends; it never returns nil. It grants credits, at most CreditsMax, whenever they are used
// up. take gets each message in a transaction that may wait; an error of its ends the session.
func Receive(ctx context.Context, c p2p.Conn, credits int, take func(tx *stm.Tx, m topic.Item[[]byte]) error) error {
	if credits < 1 || credits > CreditsMax {
		return fmt.Errorf("lossy: %d credits, of 1 to %d", credits, CreditsMax)
	}
	idle, s := newInitiator(ctx, c)
	defer func() { _ = s.Close(closeLimit) }() // its error has been returned
	for {
		streaming, err := idle.Grant(&MsgGrant{Credits: uint16(credits)})
		for granted := true; granted; {
			if err != nil {
				return err
			}
			var m initiatorStreamingMsg
			if m, err = streaming.Recv(); err != nil {
				return err
			}
			switch m := m.(type) {
			case *initiatorStreamingSpent:
				idle, granted = m.Next, false
			case *initiatorStreamingMessage:
				streaming = m.Next
				err = stm.Do(ctx, func(tx *stm.Tx) error {
					return take(tx, topic.Item[[]byte]{Value: m.Body, Missed: int(m.Missed)})
				})
			}
		}
	}
}
