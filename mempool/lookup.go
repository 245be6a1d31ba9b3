package mempool

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// Index finds the transactions on the selected chain that the pool does not remember. Package node
// provides one.
type Index interface {
	// Lookup returns the selected block that holds a transaction, or the zero Tip. It never waits.
	Lookup(tx *stm.Tx, id chain.Hash) (chain.Tip, error)

	// Reached reports whether the selected chain is indexed up to a height, or to its tip. The pool
	// waits for that before it forgets a block's transactions.
	Reached(tx *stm.Tx, height chain.BlockNo) bool
}

// withIndex corrects an unknown or refused status. The pool refuses a transaction that is on the chain
// if it has missed the block.
func (p *pool[S, X]) withIndex(tx *stm.Tx, id chain.Hash, s Status) Status {
	mayBeOnChain := s.Stage == Unknown || s.Stage == Refused
	if p.cfg.Index == nil || !mayBeOnChain {
		return s
	}
	switch at, err := p.cfg.Index.Lookup(tx, id); {
	case err != nil:
		return Status{Err: err}
	case at.BlockNo > 0:
		return Status{Stage: Included, At: at}
	}
	return s
}

// unlessIncluded returns nil in place of the refusal of a transaction that is on the chain, and ErrUnsure
// if it may be.
func (p *pool[S, X]) unlessIncluded(ctx context.Context, id chain.Hash, refusal error) error {
	if p.cfg.Index == nil {
		return p.unlessInDoubt(ctx, id, refusal)
	}
	// A client that sends an included transaction again may find its nonce used, the ledger's format
	// changed, or the pool full. Other errors are not about the transaction.
	aboutTransaction := errors.Is(refusal, ErrRefused) || errors.Is(refusal, ErrMalformed) || isFull(refusal)
	if !aboutTransaction {
		return refusal
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if at, err := p.cfg.Index.Lookup(tx, id); err != nil || at.BlockNo > 0 {
			return err
		}
		return refusal
	})
}

// awaitIndex waits until the transactions up to a height may be forgotten.
func (p *pool[S, X]) awaitIndex(ctx context.Context, height chain.BlockNo) error {
	if p.cfg.Index == nil {
		return nil
	}
	return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(p.cfg.Index.Reached(tx, height)); return nil })
}

// awaitIndexFor waits for the index if a move will not record every transaction that it passes.
func (p *pool[S, X]) awaitIndexFor(ctx context.Context, m *move[S, X]) error {
	if m.recordsAll(&p.cfg.Limits) {
		return nil
	}
	return p.awaitIndex(ctx, m.event.To.BlockNo)
}

func (p *pool[S, X]) Journaled(tx *stm.Tx, id chain.Hash) bool {
	r := p.index.find(tx, id)
	return r != nil && r.local != nil
}
