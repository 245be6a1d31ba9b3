package blockfetch

import (
	"context"

	"github.com/synodkit/synod/chain"
)

// Receiver takes the blocks of one session, on that session's task. It can let the session go on while
// earlier blocks still wait in a queue. An error of either method ends the session.
type Receiver interface {
	// Deliver is like Config.Deliver.
	Deliver(ctx context.Context, b chain.Block) error

	// Flush waits for the blocks that Deliver has queued. It is called after each range, also after one
	// that has failed, so that a peer gets no further room in the queue by breaking off its ranges.
	Flush(ctx context.Context) error
}

// deliverFunc is the Receiver of a Config that has only Deliver.
type deliverFunc func(ctx context.Context, b chain.Block) error

func (f deliverFunc) Deliver(ctx context.Context, b chain.Block) error { return f(ctx, b) }

func (deliverFunc) Flush(context.Context) error { return nil }
