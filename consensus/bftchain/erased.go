package bftchain

import (
	"context"
	"errors"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/internal/erase"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/stm"
)

// The implementation is compiled once, and holds states as any. Only this file knows their type.

// modules are the ledger, the chain and the pool.
type modules struct {
	rules
	blocks finalChain
}

// finalChain is the part of a chainsel.Chain that has no type parameter.
type finalChain interface {
	Tip(tx *stm.Tx) chain.Tip
	BlockAt(ctx context.Context, n chain.BlockNo) (chain.Block, error)
	AddBlock(ctx context.Context, b chain.Block) (*chainsel.Added, error)
	Extend(ctx context.Context, blocks []chain.Block) (int, error)
	Jump(ctx context.Context, s chain.Snapshot) error
}

// position is a block, and the state after it.
type position struct {
	tip   chain.Tip
	state any
}

// trial returns why the ledger refuses a block with these transactions.
type trial func(txs [][]byte) error

// rules is a typedRules.
type rules interface {
	final(tx *stm.Tx) position
	apply(state any, b chain.Block) (any, error)
	body(txs [][]byte) []byte
	transactions(b chain.Block) ([][]byte, error)
	encode(state any) iter.Seq[[]byte]

	waiting(tx *stm.Tx) bool
	pending(tx *stm.Tx) iter.Seq2[chain.Hash, []byte]
	offer(ctx context.Context, lane string, raw []byte) error

	// pick returns the pending transactions for a child of a block. With try, it leaves out those that the
	// ledger refuses, and removes from the pool those that it refuses even alone.
	pick(ctx context.Context, parent position, bytesMax int, try trial) ([][]byte, error)

	// sift returns those of txs that make a valid child of a block. It does not depend on the pool.
	sift(parent position, txs [][]byte, try trial) ([][]byte, error)
}

type typedRules[S, X any] struct {
	ledger Ledger[S, X]
	blocks *chainsel.Chain[S]
	pool   *mempool.Pool[S, X]
}

func eraseModules[S, X any](l Ledger[S, X], blocks *chainsel.Chain[S], pool *mempool.Pool[S, X]) modules {
	return modules{&typedRules[S, X]{l, blocks, pool}, blocks}
}

func (r *typedRules[S, X]) final(tx *stm.Tx) position {
	at := r.blocks.Selection(tx)
	return position{at.Tip(), at.State}
}

func (r *typedRules[S, X]) apply(state any, b chain.Block) (any, error) {
	return r.ledger.Apply(erase.To[S](state), b)
}

func (r *typedRules[S, X]) body(txs [][]byte) []byte { return r.ledger.Body(txs) }

func (r *typedRules[S, X]) transactions(b chain.Block) ([][]byte, error) {
	return r.ledger.Transactions(b)
}

func (r *typedRules[S, X]) encode(state any) iter.Seq[[]byte] {
	return r.ledger.Encode(erase.To[S](state))
}

func (r *typedRules[S, X]) waiting(tx *stm.Tx) bool { return r.pool.HasPending(tx) }

func (r *typedRules[S, X]) pending(tx *stm.Tx) iter.Seq2[chain.Hash, []byte] {
	snapshot := r.pool.Snapshot(tx)
	return func(yield func(chain.Hash, []byte) bool) {
		for e := range snapshot.All() {
			if !yield(e.ID, e.Raw) {
				return
			}
		}
	}
}

func (r *typedRules[S, X]) offer(ctx context.Context, lane string, raw []byte) error {
	return r.pool.Lane(lane).Offer(ctx, raw)
}

func (r *typedRules[S, X]) pick(ctx context.Context, parent position, bytesMax int, try trial) ([][]byte, error) {
	backlog, err := stm.Query(ctx, r.pool.Backlog)
	if err != nil {
		return nil, err
	}
	state := erase.To[S](parent.state)
	entries := backlog.FitEntries(parent.tip, state, bytesMax)
	if try == nil {
		return raws(entries), nil
	}
	txs, refused, err := r.screen(state, entries, try)
	if len(refused) > 0 {
		err = r.pool.Reject(ctx, refused...)
	}
	return txs, err
}

func (r *typedRules[S, X]) sift(parent position, txs [][]byte, try trial) ([][]byte, error) {
	var entries []mempool.Entry[X]
	state, room, taken := erase.To[S](parent.state), chain.BodyBytesMax, map[chain.Hash]bool{}
	for _, raw := range txs {
		id := chain.HashOf(raw)
		if taken[id] || len(raw) > room {
			continue
		}
		next := state
		x, err := r.ledger.Parse(raw)
		if err == nil {
			next, err = r.ledger.Check(state, x)
		}
		if errors.Is(err, ledger.ErrLocal) { // the other nodes may take this transaction
			return nil, err
		}
		if err == nil {
			state, room, taken[id] = next, room-len(raw), true
			entries = append(entries, mempool.Entry[X]{ID: id, Raw: raw, X: x})
		}
	}
	txs, _, err := r.screen(erase.To[S](parent.state), entries, try)
	return txs, err
}

func (r *typedRules[S, X]) screen(state S, entries []mempool.Entry[X], try trial) ([][]byte, []mempool.Rejection, error) {
	kept, refused, err := mempool.Screen(r.ledger, state, entries, func(some []mempool.Entry[X]) error { return try(raws(some)) })
	return raws(kept), refused, err
}

func raws[X any](entries []mempool.Entry[X]) [][]byte {
	txs := make([][]byte, len(entries))
	for i, e := range entries {
		txs[i] = e.Raw
	}
	return txs
}
