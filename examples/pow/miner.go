package main

import (
	"context"
	"encoding/binary"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/stm"
)

// wordBytesMax bounds the words of a block. It must be at least the pool's TxBytesMax, or a word could wait for ever.
const wordBytesMax = 64 << 10

// mine tries to make a block once per second while there is work.
func (n *node) mine(ctx context.Context) error {
	wordsMax := wordBytesMax
	for env.Sleep(ctx, time.Second) == nil {
		var at chainsel.Selection[[]string]
		var pending mempool.Snapshot[[]string, string]
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			at = n.chain.Selection(tx)
			pending = n.pool.Snapshot(tx)
			tx.Check(pending.Len > 0 || n.journalFull(tx))
			tx.Check(!n.blocks.HoldsBack(tx))
			return nil
		})
		if err != nil {
			return err
		}
		fit := pending.FitEntries(at.Tip(), at.State, wordBytesMax)
		fit = fit[:min(len(fit), wordsMax)]
		block, found := tryNonces(ctx, at.Tip(), fit)
		if !found {
			continue
		}
		wordsMax, err = n.add(ctx, block, fit, wordsMax)
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// journalFull reports whether Submit may refuse the next word. Only further blocks empty the journal, even
// if they have no words. Mining those any earlier could take a node that is cut off K blocks into a fork.
func (n *node) journalFull(tx *stm.Tx) bool {
	stats, limits := n.pool.Stats(tx), n.pool.Limits()
	return stats.Local >= limits.LocalMax || stats.LocalBytes+limits.TxBytesMax > limits.BytesMax
}

// tryNonces returns a block with the given words, if one of 16 nonces gives it enough work.
func tryNonces(ctx context.Context, tip chain.Tip, entries []mempool.Entry[string]) (_ chain.Block, found bool) {
	var list []string
	for _, e := range entries {
		list = append(list, e.X)
	}
	body := []byte(strings.Join(list, " "))
	fields := chain.Fields{
		Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash,
		BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
	}
	for range 16 {
		header := chain.NewHeader(fields, binary.BigEndian.AppendUint64(nil, env.Rand(ctx).Uint64()))
		if checkHeader(header) == nil {
			return chain.Block{Header: header, Body: body}, true
		}
	}
	return chain.Block{}, false
}

// add gives a block to the chain, and returns how many words the next one may have. Apply may refuse a
// word that Check has accepted. Halving finds that word, which would otherwise halt every miner.
func (n *node) add(ctx context.Context, b chain.Block, fit []mempool.Entry[string], wordsMax int) (int, error) {
	added, err := n.chain.AddBlock(ctx, b)
	if err != nil {
		return 0, err
	}
	result, err := added.Wait(ctx)
	switch {
	case err != nil:
		return 0, err
	case result.Verdict != chainsel.Invalid || len(fit) == 0: // an empty block has no word to blame
		return min(2*wordsMax, wordBytesMax), nil
	case len(fit) == 1: // the limit stays low, since Apply may refuse the next word too
		return 1, n.pool.Reject(ctx, mempool.Rejection{ID: fit[0].ID, Err: result.Err})
	}
	return len(fit) / 2, nil
}
