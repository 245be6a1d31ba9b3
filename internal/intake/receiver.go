package intake

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/stm"
)

// shares is into how many parts the chain's queue is divided. By default a fetcher keeps three public
// and three trusted peers busy, and their parts must leave room.
const shares = 8

// Receiver implements blockfetch.Receiver. It belongs to one task.
type Receiver struct {
	intake      *Intake
	queued      []queuedBlock
	queuedBytes int
}

type queuedBlock struct {
	tip   chain.Tip
	added *chainsel.Added
}

// NewReceiver returns a receiver for one session.
func (in *Intake) NewReceiver() *Receiver { return &Receiver{intake: in} }

// Deliver adds a block to the chain's queue. It calls Flush once the session has used its share.
func (r *Receiver) Deliver(ctx context.Context, b chain.Block) error {
	added, err := r.intake.add(ctx, b)
	if errors.Is(err, chainsel.ErrInvalid) {
		return nil // the fetcher's next decision blames the peers whose chains hold the block
	}
	if err != nil {
		return err
	}
	r.queued = append(r.queued, queuedBlock{b.Header.Tip(), added})
	r.queuedBytes += len(b.Header.Bytes()) + len(b.Body)
	blocksMax, bytesMax := r.intake.chain.QueueLimits()
	if len(r.queued) < blocksMax/shares && r.queuedBytes < bytesMax/shares {
		return nil
	}
	return r.Flush(ctx)
}

// Flush waits until the chain has taken all delivered blocks from its queue. It does not wait for their
// execution, so that the next blocks arrive meanwhile.
func (r *Receiver) Flush(ctx context.Context) error {
	queued := r.queued
	r.queued, r.queuedBytes = nil, 0
	return stm.Do(ctx, func(tx *stm.Tx) error {
		for _, b := range queued {
			result, decided := b.added.Result(tx)
			tx.Check(decided || b.added.Stored(tx))
			if result.Verdict != chainsel.Full {
				continue
			}
			if err := r.intake.noRoom(b.tip); err != nil {
				return err
			}
		}
		return nil
	})
}
