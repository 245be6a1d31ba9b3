package payment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
)

// pollsPerHistoryCheck spaces the checks of a node that is behind. With one after each poll, a load
// balancer that takes turns could send all polls to a lagging node, and only the checks to the others.
const pollsPerHistoryCheck = 8

// Follower reads final blocks for an indexer. Unlike a payment, which goes on after a restore, it fails
// once a restore or a relaunch has replaced its last block, even if the new chain is still lower.
// A next block that does not link ends it at once, because final blocks of one chain always link.
type Follower struct {
	cursor      Cursor
	retryFor    time.Duration
	lastTime    time.Time // of the block before the cursor's next
	pollsBehind int       // the polls that have found a node below that block
}

// NewFollower returns a Follower that goes on after a block, whose hash and time may be zero.
// retryFor is the limit of [Retry], and also the time for which a lower node must show another chain.
func NewFollower(node *api.Client, last api.Block, retryFor time.Duration) *Follower {
	return &Follower{
		cursor:   Cursor{node: node, next: last.Height + 1, prev: last.Hash},
		retryFor: cmp.Or(retryFor, retryDefault),
		lastTime: last.Time,
	}
}

// Next waits for at least one block.
func (f *Follower) Next(ctx context.Context) (blocks []api.Block, _ error) {
	err := Retry(ctx, f.retryFor, func() (err error) {
		blocks, err = f.cursor.Read(ctx)
		if errors.Is(err, errWaiting) && f.countPoll() {
			return cmp.Or(f.checkHistory(ctx, f.cursor.final), errWaiting)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	f.lastTime = blocks[len(blocks)-1].Time
	return blocks, nil
}

func (f *Follower) lastHeight() uint64 { return f.cursor.next - 1 }

// countPoll notes a poll without a block, and reports whether a check of the node's history is due.
func (f *Follower) countPoll() bool {
	timeKnown := f.lastTime.Unix() > 0 // a database may give Unix time 0 for none
	behind := 0 < f.cursor.final && f.cursor.final < f.lastHeight()
	if !timeKnown || !behind {
		return false
	}
	due := f.pollsBehind%pollsPerHistoryCheck == 0
	f.pollsBehind++
	return due
}

// checkHistory asks for a lower block until an answer does not show another chain. It returns ErrGap only
// if all have shown one for retryFor, because one stray node behind a load balancer must not end a follower.
func (f *Follower) checkHistory(ctx context.Context, height uint64) error {
	if other, _ := f.showsOtherChain(ctx, height); !other { // a failure proves nothing, and the polls go on
		return nil
	}
	since := env.Now(ctx)
	err := Retry(ctx, f.retryFor, func() error {
		other, err := f.showsOtherChain(ctx, height)
		if !other {
			return err
		}
		if env.Since(ctx, since) < f.retryFor {
			return errWaiting
		}
		return permanent{fmt.Errorf("%w: the node's block %d is later than block %d was, so it has a restored, relaunched or other chain",
			ErrGap, height, f.lastHeight())}
	})
	if err != nil {
		return permanent{err} // it has been retried already
	}
	return nil
}

// showsOtherChain tells a restored or relaunched chain from a node that lags. Slots rise along a chain under
// every protocol, so a final block that is no higher than the last one read, and yet later, is of another chain.
// Block and finality come from one answer, since a load balancer may give each request to another node.
func (f *Follower) showsOtherChain(ctx context.Context, height uint64) (bool, error) {
	page, err := api.Get[api.Blocks](ctx, f.cursor.node, fmt.Sprintf("/chain?from=%d&limit=1", height))
	if err != nil || len(page.Blocks) == 0 {
		return false, err
	}
	if page.Final > f.lastHeight() { // this node has the next block, whose link tells at once
		return false, nil
	}
	b := page.Blocks[0]
	later := b.Time.Unix() > f.lastTime.Unix() // an indexer has only whole seconds
	return b.Height <= page.Final && later, nil
}
