package numbered

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

const (
	readyTime = 10 * time.Second       // for the server's Ready, unless Within is longer
	reprieve  = 100 * time.Millisecond // for the reader, after the peer has answered a probe
)

// watch returns when the server has been silent for too long, or ctx ends. It wakes about once in
// Within, however many calls pass.
func (c *client) watch(ctx context.Context, w *wire) error {
	if err := c.awaitReady(ctx, w); err != nil {
		return err
	}
	for suspected := false; ; {
		left, err := stm.Query(ctx, c.timeLeft)
		switch {
		case err != nil:
		case left > 0:
			suspected = false
			err = env.Sleep(ctx, left)
		case !suspected:
			suspected = true
			err = ruleOutOtherCauses(ctx, w)
		case -left < c.serverExcess(ctx): // each round probes the connection
			suspected = false
			err = env.Sleep(ctx, min(c.kind.Within, c.serverExcess(ctx)+left))
		default:
			err = breach(p2p.Timeout, "it has neither ended a call nor sent %d bytes in %v: %w",
				partBytes, c.kind.Within+c.serverExcess(ctx), os.ErrDeadlineExceeded)
		}
		if err != nil {
			return err
		}
	}
}

// serverExcess returns by how much the server's Within exceeds ours. Its replies may take that much longer.
func (c *client) serverExcess(ctx context.Context) time.Duration {
	return max(0, c.server.Load(ctx).within-c.kind.Within)
}

// awaitReady gives up a stream that nobody serves. That is no violation, since the peer owes no answer.
func (c *client) awaitReady(ctx context.Context, w *wire) error {
	limit := max(readyTime, c.kind.Within)
	due := env.Now(ctx).Add(limit)
	ready, err := stm.Query(ctx, func(tx *stm.Tx) bool {
		tx.Check(c.ready.Get(tx) || env.Reached(tx, due))
		return c.ready.Get(tx)
	})
	if ready || err != nil {
		return err
	}
	if err := probe(w); err != nil {
		return err
	}
	return fmt.Errorf("the peer has not served the stream in %v: %w", limit, os.ErrDeadlineExceeded)
}

// timeLeft waits for an open call, and returns how much longer the server may be silent. Its time
// begins when a question is written whole, so that our own slow upload does not count against it.
func (c *client) timeLeft(tx *stm.Tx) time.Duration {
	open, now := c.places.Get(tx).open, env.Time(tx)
	tx.Check(open.Len() > 0)
	var owed time.Duration
	for _, k := range open.All() {
		if flushed := k.flushed.Get(tx); !flushed.IsZero() {
			owed = max(owed, now.Sub(flushed))
		}
	}
	return c.kind.Within - min(owed, now.Sub(c.heard.Get(tx)))
}

// ruleOutOtherCauses fails if the connection is dead. Otherwise it lets the reader catch up, which a
// tap or a pause of this process may have held.
func ruleOutOtherCauses(ctx context.Context, w *wire) error {
	if err := probe(w); err != nil {
		return err
	}
	if err := w.tap.await(ctx); err != nil {
		return err
	}
	return env.Sleep(ctx, reprieve)
}

// probe returns an error if the transport can tell that the peer is gone.
func probe(w *wire) error {
	if p, ok := w.conn.Stream.(p2p.Prober); ok {
		return p.Probe()
	}
	return nil
}
