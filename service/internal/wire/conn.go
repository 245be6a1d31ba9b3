package wire

import (
	"context"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
)

// smallBytes is the size up to which a message counts against no budget, and its buffer may stay.
const smallBytes = 16 << 10

// conn is one end of a stream. No context ends it: its owner resets raw for that.
type conn struct {
	*p2p.Session
	raw   p2p.Stream
	role  table.Agency
	admit func(bytes int) error // may be nil; called before the body of a large message is read
	grown bool                  // the session has carried a large message
}

func newConn(ctx context.Context, role table.Agency, peer p2p.PeerID, raw p2p.Stream, admit func(bytes int) error) *conn {
	c := &conn{raw: raw, role: role, admit: admit}
	c.begin(ctx, peer, Protocol())
	return c
}

func (c *conn) begin(ctx context.Context, peer p2p.PeerID, p *table.Protocol) {
	c.Session, c.grown = p2p.NewSession(env.WithoutCancel(ctx), p, c.role, p2p.Conn{Peer: peer, Stream: c.raw, Tap: c.observe}), false
}

func (c *conn) observe(_ *p2p.Session, step table.Step) error {
	if step.Bytes <= smallBytes {
		return nil
	}
	c.grown = true
	if step.Sent || c.admit == nil {
		return nil
	}
	return c.admit(step.Bytes)
}

// shrink frees large buffers after a response. A session keeps them as long as it lives, so a new one
// takes over the stream. The peer does not notice.
func (c *conn) shrink(ctx context.Context) error {
	if !c.grown {
		return nil
	}
	if err := c.Flush(); err != nil {
		return err
	}
	resumed := Protocol()
	resumed.Initial = "Idle"
	c.begin(ctx, c.Peer(), resumed)
	return c.raw.SetReadDeadline(time.Time{}) // the old session may have left one
}
