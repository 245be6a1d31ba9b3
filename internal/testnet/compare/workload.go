package compare

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

const (
	// extraTxs are one for the warm-up, two for the partition and one for the crash.
	extraTxs = 4
	// stallTimeouts is how long a run waits for one step, in timeouts and beside the confirmations.
	stallTimeouts = 200

	// A workload beyond either of these gets a mempool of twice its size, in place of the ledger's.
	usualPoolTxs, usualPoolBytes = 1 << 14, 16 << 20
	poolBytesMax                 = 1 << 30 // the most that package mempool allows
)

// signTransactions makes all transactions of the run, from the accounts in turn.
func (w *world) signTransactions() error {
	a, o, keys, genesis := w.app, w.options, w.home.Load, w.home.Genesis.Hash()
	action := a.Offline(a.Actions[0], w.home.Genesis)
	for i := range o.Samples + o.backlog(w.result.Nodes) + extraTxs {
		from, to, nonce := keys[i%len(keys)], keys[(i+1)%len(keys)], uint64(i/len(keys))
		args, err := a.CheckArgs(a.Actions[0].Fields, a.Load(a.Address(from.Public()), a.Address(to.Public()), nonce))
		if err != nil {
			return fmt.Errorf("the ledger's Load: %w", err)
		}
		raw, err := action.Sign(spec.Request{Genesis: genesis, Key: from, Nonce: nonce, Args: args})
		if err != nil {
			return fmt.Errorf("the ledger's Sign: %w", err)
		}
		w.txs, w.txBytes = append(w.txs, raw), max(w.txBytes, len(raw))
		if size := int64(w.result.BlockTxs) * int64(w.txBytes); size > chain.BodyBytesMax {
			return fmt.Errorf("--block-txs %d makes blocks of %d bytes, limit is %d", w.result.BlockTxs, size, chain.BodyBytesMax)
		}
	}
	if largest := w.txBytes; len(w.txs) > usualPoolTxs || len(w.txs)*largest > usualPoolBytes {
		w.mempool = mempool.Limits{CountMax: 2 * len(w.txs), BytesMax: min(2*len(w.txs)*largest, poolBytesMax), TxBytesMax: largest}
	}
	return nil
}

// submit starts to give the next transactions to every node, so that gossip delays no proposer.
func (w *world) submit(s *registry.Scope, count int) (ids []chain.Hash) {
	txs, refusals, nodes := w.txs[:count], make([]int, count), len(w.machines)
	w.txs = w.txs[count:]
	for _, m := range w.machines {
		s.Go("submit", func(ctx context.Context) error {
			for i, err := range m.node.SubmitBatch(ctx, txs) {
				if err != nil { // a block may have brought it first
					refusals[i]++
				}
				if refusals[i] == nodes {
					return fmt.Errorf("every node has refused transaction %d of %d: %w", i+1, count, err)
				}
			}
			return nil
		})
	}
	for _, raw := range txs {
		ids = append(ids, chain.HashOf(raw))
	}
	return ids
}

// finalBlock returns a transaction's block once that is final on a machine, and nil until then.
func (w *world) finalBlock(tx *stm.Tx, m *machine, id chain.Hash) *api.Place {
	block := m.node.Tx(tx, id).Block
	if block == nil {
		return nil
	}
	height, core := chain.BlockNo(block.Height), m.node.Core
	if height <= core.Finalized(tx).BlockNo || byDepth(w.entry) && height+chain.BlockNo(w.options.Confirmations) <= core.Tip(tx).BlockNo+1 {
		return block
	}
	return nil
}

// finalize submits transactions, and returns how long each node has taken to have them all final.
// It also waits until the nodes agree on the block of the last.
func (w *world) finalize(ctx context.Context, count int) (took []time.Duration, err error) {
	var ids []chain.Hash
	began := env.Now(ctx)
	err = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		ids = w.submit(s, count)
		for _, m := range w.machines {
			s.Go(m.Name(), func(ctx context.Context) error {
				for _, id := range ids {
					if err := w.await(ctx, "a transaction to become final", func(tx *stm.Tx) bool { return w.finalBlock(tx, m, id) != nil }); err != nil {
						return err
					}
				}
				took = append(took, env.Since(ctx, began))
				return nil
			})
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	var first *api.Place
	err = w.await(ctx, "the nodes to agree on a transaction's block", func(tx *stm.Tx) bool {
		first = w.finalBlock(tx, w.machines[0], ids[count-1])
		for _, m := range w.machines {
			if block := w.finalBlock(tx, m, ids[count-1]); block == nil || *block != *first {
				return false
			}
		}
		return true
	})
	if err == nil {
		w.includedUpTo = max(w.includedUpTo, first.Height)
	}
	return took, err
}

func (w *world) await(ctx context.Context, what string, holds func(*stm.Tx) bool) error {
	limit := stallTimeouts*w.profile.timeout + 10*time.Duration(w.options.Confirmations)*w.profile.slot
	deadline := env.Now(ctx).Add(limit)
	return stm.Do(ctx, func(tx *stm.Tx) error {
		switch {
		case holds(tx):
			return nil
		case env.Reached(tx, deadline):
			return fmt.Errorf("waited %v of simulated time for %s", limit, what)
		}
		return stm.ErrRetry
	})
}
