package main

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	chainledger "github.com/synodkit/synod/chain/ledger"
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
			tx.Check(pending.Len > 0)
			tx.Check(!n.blocks.HoldsBack(tx))
			return nil
		})
		if err != nil {
			return err
		}
		fit, refused := n.screen(at.Tip(), at.State, pending.FitEntries(at.Tip(), at.State, wordBytesMax))
		if err := n.reject(ctx, refused...); err != nil {
			return cmp.Or(ctx.Err(), err) // a pool or chain that stops with us may notice first
		}
		if len(fit) == 0 {
			continue
		}
		fit = fit[:min(len(fit), wordsMax)]
		block, found := tryNonces(ctx, at.Tip(), fit)
		if !found {
			continue
		}
		wordsMax, err = n.add(ctx, block, fit, wordsMax)
		if err != nil {
			return cmp.Or(ctx.Err(), err)
		}
	}
	return ctx.Err()
}

// screen sorts out the words that Apply refuses although Check has accepted them. That takes no work.
// A deep rollback can return hundreds of expired words, and a new one would wait for a block on each.
func (n *node) screen(tip chain.Tip, state []string, fit []mempool.Entry[string]) (passed []mempool.Entry[string], refused []mempool.Rejection) {
	if n.tryApply(tip, state, fit...) == nil {
		return fit, nil
	}
	if n.tryApply(tip, state) != nil { // no word is to blame, as when Apply checks the work
		return fit, nil
	}
	after := state
	for _, e := range fit {
		next, err := n.ledger.Check(after, e.X)
		if err != nil { // it needs a word that is left out
			continue
		}
		if n.tryApply(tip, after, e) == nil {
			passed = append(passed, e)
			after = next
		} else if err := n.blame(tip, state, e); err != nil {
			refused = append(refused, mempool.Rejection{ID: e.ID, Err: err})
		}
	}
	return passed, refused
}

// blame returns why Apply refuses a word that Check accepts as the first of a block, or nil. A refusal
// behind other words proves nothing, since the state may count those towards a limit of the block.
func (n *node) blame(tip chain.Tip, state []string, e mempool.Entry[string]) error {
	if _, err := n.ledger.Check(state, e.X); err != nil {
		return nil
	}
	return n.tryApply(tip, state, e)
}

// tryApply returns why Apply refuses a block after tip that has the given words, but no work yet.
func (n *node) tryApply(tip chain.Tip, state []string, entries ...mempool.Entry[string]) error {
	fields, body := draft(tip, entries)
	_, err := n.ledger.Apply(state, chain.Block{Header: withNonce(fields, 0), Body: body})
	if errors.Is(err, chainledger.ErrLocal) { // a failure of this machine says nothing about the words
		return nil
	}
	return err
}

// reject logs words and removes them from the pool, all at once, since each call has the others checked again.
func (n *node) reject(ctx context.Context, refused ...mempool.Rejection) error {
	if len(refused) == 0 {
		return nil
	}
	for _, r := range refused {
		fmt.Fprintf(n.log, "the miner rejects transaction %v: %.200v\n", r.ID, r.Err)
	}
	return n.pool.Reject(ctx, refused...)
}

// draft returns all of a block after tip but its nonce.
func draft(tip chain.Tip, entries []mempool.Entry[string]) (chain.Fields, []byte) {
	var list []string
	for _, e := range entries {
		list = append(list, e.X)
	}
	body := []byte(strings.Join(list, " "))
	fields := chain.Fields{
		Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash,
		BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
	}
	return fields, body
}

func withNonce(fields chain.Fields, nonce uint64) *chain.Header {
	return chain.NewHeader(fields, binary.BigEndian.AppendUint64(nil, nonce))
}

// tryNonces returns a block with the given words, if one of 16 nonces gives it enough work.
func tryNonces(ctx context.Context, tip chain.Tip, entries []mempool.Entry[string]) (_ chain.Block, found bool) {
	fields, body := draft(tip, entries)
	for range 16 {
		header := withNonce(fields, env.Rand(ctx).Uint64())
		if checkHeader(header) == nil {
			return chain.Block{Header: header, Body: body}, true
		}
	}
	return chain.Block{}, false
}

// add gives a block to the chain, and returns how many words the next one may have. Apply may refuse what
// screen has passed, such as too many words. Halving ends that, which would otherwise halt every miner.
func (n *node) add(ctx context.Context, b chain.Block, fit []mempool.Entry[string], wordsMax int) (int, error) {
	added, err := n.chain.AddBlock(ctx, b)
	if err != nil {
		return 0, err
	}
	result, err := added.Wait(ctx)
	switch {
	case err != nil:
		return 0, err
	case result.Verdict != chainsel.Invalid:
		return min(2*wordsMax, wordBytesMax), nil
	case len(fit) == 1: // the limit stays low, since Apply may refuse the next word too
		return 1, n.reject(ctx, mempool.Rejection{ID: fit[0].ID, Err: result.Err})
	}
	return len(fit) / 2, nil
}
