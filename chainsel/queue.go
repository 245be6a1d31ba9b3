package chainsel

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// queue is what AddBlock has taken and the volatile part does not show yet, by hash: what waits for the selection task, and what that task has in its hands, so that
// Has never loses sight of a block. Immutable.
type queue struct {
	waiting trie[*Added]
	bytes   int // of what waits
	taken   trie[*Added]
}

// queueShare is the part of the volatile part's limits that the queue may hold: what comes out of it must find room there.
const queueShare = 4

// with is q with one more block that waits; false if it is full. A block that is larger than all of it waits alone.
func (q queue) with(b chain.Block, max, bytesMax int) (queue, *Added, bool) {
	n, size := q.waiting.Len(), blockBytes(b)
	if n == max || n > 0 && q.bytes+size > bytesMax {
		return q, nil, false
	}
	a := newAdded(b, n, stage{})
	q.waiting, q.bytes = q.waiting.Set(a.hash(), a), q.bytes+size
	return q, a, true
}

// find is the promise of a block that is here.
func (q queue) find(hash chain.Hash) (*Added, bool) {
	if a, ok := q.waiting.Get(hash); ok {
		return a, true
	}
	return q.taken.Get(hash)
}

// all are those that wait, in the order in which they came.
func (q queue) all() []*Added {
	out := make([]*Added, q.waiting.Len())
	for _, a := range q.waiting.All() {
		out[a.place] = a
	}
	return out
}

// Added is the promise of [Chain.AddBlock], in two stages: the block is stored, and chain selection has decided.
type Added struct {
	block chain.Block
	place int       // among those that wait
	came  time.Time // zero if nobody wants to know
	stage *stm.Var[stage]
}

type stage struct {
	stored bool
	result Result // undecided until the end
}

func newAdded(b chain.Block, place int, s stage) *Added {
	return &Added{block: b, place: place, stage: stm.NewVar(s)}
}

// decided is the promise of a block that is known already.
func decided(b chain.Block, r Result) *Added { return newAdded(b, 0, stage{r.Verdict != TooOld, r}) }

func (a *Added) hash() chain.Hash { return a.block.Header.Hash() }

// Stored reports whether the block has been kept: it passed the checks that need no ledger state and need not be fetched again. It is in memory
// then; only blocks of the selection are on disk. It stays false for a block that is refused: wait for Stored or a Result.
func (a *Added) Stored(tx *stm.Tx) bool { return a.stage.Get(tx).stored }

// Result is what chain selection decided; false until it has.
func (a *Added) Result(tx *stm.Tx) (Result, bool) {
	r := a.stage.Get(tx).result
	return r, r.Verdict != undecided
}

// Wait waits for the result. Its error is that of ctx, which leaves the block where it is, or wraps ErrClosed if the chain ended undecided.
func (a *Added) Wait(ctx context.Context) (Result, error) {
	r, err := stm.Atomically(ctx, func(tx *stm.Tx) (Result, error) {
		r, ok := a.Result(tx)
		if !ok {
			return r, stm.ErrRetry
		}
		return r, nil
	})
	if err == nil && r.Verdict == Dropped {
		err = r.Err
	}
	return r, err
}

// store keeps the first stage of the promise.
func (a *Added) store(tx *stm.Tx) { a.stage.Set(tx, stage{stored: true}) }

// decide keeps the promise; only the first time counts.
func (a *Added) decide(tx *stm.Tx, r Result) {
	if s := a.stage.Get(tx); s.result.Verdict == undecided {
		a.stage.Set(tx, stage{s.stored, r})
	}
}

func (c *database[S]) AddBlock(ctx context.Context, b chain.Block) (*Added, error) {
	if b.Header == nil {
		return nil, fmt.Errorf("%w: no header", ErrInvalid)
	}
	known, err := stm.Atomically(ctx, func(tx *stm.Tx) (*Added, error) { return c.known(tx, b) })
	if known != nil || err != nil {
		return known, err
	}
	if err := c.cfg.check(b); err != nil {
		return nil, &InvalidError{b.Header.Tip(), err}
	}
	var came time.Time
	if c.cfg.Tracer.On() {
		came = env.Now(ctx)
	}
	return stm.Atomically(ctx, func(tx *stm.Tx) (*Added, error) {
		a, err := c.enqueue(tx, b, came)
		if a == nil && err == nil {
			return nil, stm.ErrRetry
		}
		return a, err
	})
}

// enqueue returns the promise of a checked block; nil, nil if the queue is full.
func (c *database[S]) enqueue(tx *stm.Tx, b chain.Block, came time.Time) (*Added, error) {
	if known, err := c.known(tx, b); known != nil || err != nil {
		return known, err
	}
	blocksMax, bytesMax := c.QueueLimits()
	q, a, ok := c.queue.Get(tx).with(b, blocksMax, bytesMax)
	if !ok {
		return nil, nil
	}
	a.came = came
	c.queue.Set(tx, q)
	return a, nil
}

// known answers for a block that need not be queued; nil, nil if it must be.
func (c *database[S]) known(tx *stm.Tx, b chain.Block) (*Added, error) {
	hash := b.Header.Hash()
	if err := c.ended.Get(tx); err != nil {
		return nil, err
	}
	if a, ok := c.queue.Get(tx).find(hash); ok {
		return a, nil
	}
	if err, ok := c.invalid.Get(tx).Get(hash); ok {
		return nil, err
	}
	sel := c.sel.Get(tx)
	if _, ok := sel.find(hash); ok {
		return decided(b, Result{Verdict: Extended, Tip: sel.Tip()}), nil
	}
	if sel.Fragment.Anchor().BlockNo >= b.Header.BlockNo() {
		return decided(b, Result{Verdict: TooOld, Tip: sel.Tip()}), nil
	}
	at, ok := c.volatile.Get(tx).Get(hash)
	switch {
	case !ok:
		return nil, nil
	case at.linked:
		return decided(b, Result{Verdict: NotBetter, Tip: sel.Tip()}), nil
	}
	return decided(b, Result{Verdict: Waiting, Tip: sel.Tip()}), nil
}
