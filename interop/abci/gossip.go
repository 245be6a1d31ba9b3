package abci

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/txpool"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/stm"
)

const (
	gossipTxsMax = 256 // in one message
	retryPause   = 200 * time.Millisecond
)

// gossipProtocol sends transactions. The answer says how many of them the peer has dealt with.
func gossipProtocol() request.Kind[[][]byte, int] {
	return request.Kind[[][]byte, int]{Name: "abci-txs", Version: 1, QuestionBytes: blocks.TxBytesMax + 4096, AnswerBytes: 16, Within: time.Minute}
}

// txRelay exchanges the pool's transactions with peers.
type txRelay struct {
	config  *Config
	conduct *conduct
	links   *links
	pool    *txpool.Pool
}

func (t *txRelay) receiveTxs(ctx context.Context, from p2p.PeerID, txs [][]byte) (int, error) {
	if len(txs) > gossipTxsMax {
		err := fmt.Errorf("abci: %d transactions in one message, limit is %d", len(txs), gossipTxsMax)
		return 0, t.conduct.invalid(ctx, from, gossipProtocol().Name, err)
	}
	outcomes, _, err := t.pool.AddAll(ctx, txs, from)
	for i, o := range outcomes {
		if errors.Is(o.Err, txpool.ErrFull) {
			return i, nil
		}
	}
	return len(outcomes), err
}

func (t *txRelay) sendTxs(ctx context.Context, peer p2p.PeerID) error {
	asker, err := startSession(ctx, t.links, peer, gossipProtocol())
	if err != nil {
		return err
	}
	defer func() { _ = asker.Close() }() // the session has failed
	resend := resender{at: env.Now(ctx).Add(t.resendPause())}
	for sent := uint64(0); ; {
		batch, err := stm.Atomically(ctx, func(tx *stm.Tx) ([]txpool.Entry, error) {
			if !slices.Contains(t.config.Network.Connected(tx), peer) {
				return nil, p2p.ErrGone
			}
			batch := batchAfter(t.pool.Entries(tx), sent)
			tx.Check(len(batch) > 0 || env.Reached(tx, resend.at))
			return batch, nil
		})
		if err != nil {
			return err
		}
		if len(batch) == 0 || env.Now(ctx).After(resend.at) {
			if stuck := resend.next(t.pool.Load(ctx)); len(stuck) > 0 {
				if _, err := asker.Ask(txpool.RawTxs(stuck)); err != nil {
					return err
				}
			}
			resend.at = env.Now(ctx).Add(t.resendPause())
			continue
		}
		sent = batch[len(batch)-1].Sequence
		if batch = slices.DeleteFunc(slices.Clone(batch), func(e txpool.Entry) bool { return e.From == peer }); len(batch) == 0 {
			continue
		}
		taken, err := asker.Ask(txpool.RawTxs(batch))
		if err == nil && taken < len(batch) {
			sent, err = batch[max(taken, 0)].Sequence-1, env.Sleep(ctx, retryPause)
		}
		if err != nil {
			return err
		}
	}
}

// resender offers a peer one message of old transactions after each pause in which the oldest has not
// left the pool. A peer that was a block behind may have refused them, and only a validator could
// propose them itself.
type resender struct {
	at           time.Time
	oldest, sent uint64 // sequence numbers
}

func (t *txRelay) resendPause() time.Duration {
	return max(2*t.config.Timeout, t.config.Interval, retryPause)
}

func (r *resender) next(entries []txpool.Entry) []txpool.Entry {
	if len(entries) == 0 {
		return nil
	}
	if entries[0].Sequence != r.oldest {
		r.oldest, r.sent = entries[0].Sequence, 0
		return nil
	}
	batch := batchAfter(entries, r.sent)
	r.sent = 0
	if len(batch) > 0 && batch[len(batch)-1].Sequence < entries[len(entries)-1].Sequence {
		r.sent = batch[len(batch)-1].Sequence
	}
	return batch
}

// batchAfter returns the entries after a sequence number that fit into one message.
func batchAfter(entries []txpool.Entry, sequence uint64) []txpool.Entry {
	entries = entries[sort.Search(len(entries), func(i int) bool { return entries[i].Sequence > sequence }):]
	size := 0
	for i, e := range entries {
		if size += len(e.Raw); size > blocks.TxBytesMax || i == gossipTxsMax {
			return entries[:i]
		}
	}
	return entries
}
