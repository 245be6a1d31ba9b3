package folder

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/mempool"
)

// A rival is another transaction with the same nonce. Until it is in a final block, a copy of ours may
// win at another node, so a payment that was signed again could run twice.
const (
	rivalPause = 200 * time.Millisecond
	rivalWaits = 100
)

var errReplaced = errors.New("a final block has another transaction with this nonce")

// awaitWinner repeats t, which this command has signed and a node has refused for a rival. It returns nil
// once a node has t, and errReplaced once t can never run. After any other error, that is undecided.
func (p payer) awaitWinner(ctx context.Context, t signed) (refusal error) {
	var spentAt, final uint64 // a height by which the nonce was spent, and the final one before the last refusal
	for range rivalWaits {
		var known api.Tx
		known, refusal = p.node.Resubmit(ctx, t.raw)
		switch {
		case refusal == nil, known.Stage == api.Included:
			return nil
		case !lostNonce(refusal):
			return refusal
		case !spentNonce(refusal):
			spentAt = 0
		case known.SearchedFrom > p.final+1: // t itself may have spent it
			return fmt.Errorf("%w, and the node cannot search the blocks below %d", refusal, known.SearchedFrom)
		case spentAt > 0 && final >= spentAt:
			return errReplaced
		default:
			status, err := p.node.Status(ctx)
			if err != nil {
				return err
			}
			if spentAt == 0 {
				spentAt = status.Height
			}
			final = status.Final
		}
		if err := env.Sleep(ctx, rivalPause); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w, and no final block has used nonce %d within %v", refusal, t.Nonce, rivalWaits*rivalPause)
}

// awaitFinal reports whether a rival reaches a final block within rivalWaits pauses.
func (p payer) awaitFinal(ctx context.Context, rival chain.Hash) (bool, error) {
	for range rivalWaits {
		known, err := p.node.Tx(ctx, rival)
		if err != nil || known.Final || known.Stage != api.Pending && known.Stage != api.Included {
			return known.Final, err
		}
		if err := env.Sleep(ctx, rivalPause); err != nil {
			return false, err
		}
	}
	return false, nil
}

// lostNonce reports whether a refusal says that a pending or included transaction has the nonce.
func lostNonce(refusal error) bool {
	return strings.HasPrefix(refusal.Error(), mempool.ErrUnderpriced.Error()) || spentNonce(refusal)
}

// spentNonce reports whether a refusal says, in kvledger's words, that a block has used the nonce.
func spentNonce(refusal error) bool {
	return strings.Contains(refusal.Error(), " is spent, the next is ")
}
