package mempool

import (
	"context"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// BatchVerifier is a [Ledger] that verifies signatures faster together than one by one.
type BatchVerifier interface {
	// VerifyBatch sees transactions that arrived together before Parse does, and may remember the
	// valid ones, for example in a sign.Known. It must not panic on any bytes, keep them, or change
	// what Parse returns.
	VerifyBatch(raws [][]byte)
}

// verifyMax bounds a call of VerifyBatch, and so what a ledger has to remember for one caller.
const verifyMax = 256

// Receipt is what [Pool.Submit] would have returned for one transaction of a batch.
type Receipt struct {
	ID  chain.Hash
	Err error
}

// SubmitBatch implements [Pool.SubmitBatch]. It admits the transactions in order, and only then waits
// for the journal, so that they share its syncs.
func (p *pool[S, X]) SubmitBatch(ctx context.Context, raws [][]byte) []Receipt {
	receipts := make([]Receipt, len(raws))
	entries := make([]*local[X], len(raws)) // in the journal; nil for a transaction that is not there

	// posted are the undecided replacements just before the current transaction. settle decides them,
	// given the index of that transaction. It must run before any other admission, which may depend on
	// them, and before any transaction is skipped, since it finds their indexes by counting back.
	var posted []*admission[S, X]
	settle := func(end int) {
		for k, a := range posted {
			i := end - len(posted) + k
			entries[i], receipts[i].Err = a.outcome(ctx)
			if receipts[i].Err == errAgain { // it has come by another way meanwhile
				entries[i], receipts[i].Err = a.run(ctx, raws[i])
			}
		}
		posted = posted[:0]
	}

	// Looking for a pending rival is wasted on ordinary transactions, so it starts after one has bid.
	replacing := false
	for i, raw := range raws {
		a := &admission[S, X]{p: p, id: chain.HashOf(raw), size: len(raw), own: true}
		receipts[i] = Receipt{ID: a.id, Err: ctx.Err()}
		if receipts[i].Err != nil {
			settle(i)
			continue
		}
		if i%verifyMax == 0 {
			settle(i)
			p.verifyBatch(raws[i:])
		}
		if replacing && a.postReplacement(ctx, raw, posted) {
			posted = append(posted, a)
			continue
		}
		settle(i)
		entries[i], receipts[i].Err = a.run(ctx, raw)
		replacing = a.bid != nil
	}
	settle(len(raws))

	for i, entry := range entries {
		if entry != nil && receipts[i].Err == nil { // a refused transaction may have an entry from before
			receipts[i].Err = p.awaitDurable(ctx, entry)
		} else {
			receipts[i].Err = p.unlessIncluded(ctx, receipts[i].ID, raws[i], receipts[i].Err)
		}
	}
	return receipts
}

// postReplacement posts a bid without waiting for it, if the transaction can replace a pending one
// whose place is none of the others'. Each move checks a sender's transactions again, so a run of
// replacements must not take a move each. After false, the caller uses run, which gives the verdict.
func (a *admission[S, X]) postReplacement(ctx context.Context, raw []byte, others []*admission[S, X]) bool {
	// The sync task repeats none of these checks of run, so a transaction that no block can hold would
	// take the place of a valid one (TestBatchRefusesTheReplacementsThatSubmitRefuses).
	tip := a.p.content.Load(ctx).tip
	if a.size > a.p.cfg.Limits.TxBytesMax || a.parse(raw, tip) != nil || a.item.traits.expiredAt(tip.Point.Slot+1) {
		return false
	}
	// A second bid for one place must outbid the first, which is not pending yet.
	samePlace := func(o *admission[S, X]) bool { return o.item.traits.Place == a.item.traits.Place }
	if slices.ContainsFunc(others, samePlace) {
		return false
	}
	return a.post(ctx, func(tx *stm.Tx) error {
		// A closed pool decides no bids. Has is needed because the greatest value outbids itself.
		if a.p.failed.Get(tx) != nil || a.p.Has(tx, a.id) || !a.outbids(tx) {
			return errAgain
		}
		return nil
	}) == nil
}

func (l peerLane[S, X]) VerifyBatch(raws [][]byte) { l.pool.verifyBatch(raws) }

// verifyBatch shows the ledger the first verifyMax transactions, without those that are refused for
// their size before Parse.
func (p *pool[S, X]) verifyBatch(raws [][]byte) {
	if p.verifier == nil || len(raws) < 2 {
		return
	}
	raws = raws[:min(len(raws), verifyMax)]
	fitting := make([][]byte, 0, len(raws))
	for _, raw := range raws {
		if len(raw) <= p.cfg.Limits.TxBytesMax {
			fitting = append(fitting, raw)
		}
	}
	p.verifier.VerifyBatch(fitting)
}

// awaitDurable waits until a journal entry is on disk, or the pool has failed. An entry that is on disk
// counts as accepted even then, since the next Open finds it.
func (p *pool[S, X]) awaitDurable(ctx context.Context, entry *local[X]) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if p.journal.accepted(tx, entry) {
			return nil
		}
		if err := p.failed.Get(tx); err != nil {
			return err
		}
		return stm.ErrRetry
	})
}
