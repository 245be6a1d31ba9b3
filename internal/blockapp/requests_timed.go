package blockapp

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// TransactionSource is the part of a chain and its pool that TimedTransactions reads.
type TransactionSource interface {
	Tip(*stm.Tx) chain.Tip
	CandidateTransactions(ctx context.Context, count int) ([]host.Request, error)
	NextTransactions(ctx context.Context, count int) ([]host.Request, error)
	PendingTransactions(*stm.Tx) iter.Seq2[chain.Hash, []byte]
}

// TimedTransactions chooses the transactions that the host times. A leader may be blamed only for one
// that this node's own block would hold, but finding that out takes a trial: the ledger makes a body, and
// may execute it. A candidate is therefore timed unchecked at first, for too short a time to become
// overdue. After that it is timed only while trials hold it.
type TimedTransactions struct {
	since map[chain.Hash]time.Time // when each candidate was first seen

	held     []host.Request // by the last full trial and by all trials since
	triedOn  chain.BlockNo  // the tip at the last trial
	fullFrom chain.BlockNo  // the first tip for another full trial
}

// trialPause is the number of blocks between full trials while the ledger leaves candidates out. It
// limits what a lasting backlog costs, and by as much delays the timing of further transactions.
const trialPause = 32

// Choose returns at most count requests. unchecked is for how long a candidate is timed without a trial.
func (t *TimedTransactions) Choose(ctx context.Context, source TransactionSource, unchecked time.Duration, count int) ([]host.Request, error) {
	candidates, err := source.CandidateTransactions(ctx, count)
	if err != nil {
		return nil, err
	}
	now := env.Now(ctx)
	t.note(candidates, now)
	exempt := slices.DeleteFunc(slices.Clone(candidates), func(r host.Request) bool {
		return !r.Urgent && now.Sub(t.since[r.ID]) >= unchecked // an urgent one must not wait for a trial
	})
	if err := t.try(ctx, source, candidates, len(exempt) < len(candidates), count); err != nil {
		return nil, err
	}
	// The limit must displace neither an urgent request nor one that may be overdue.
	urgent := slices.DeleteFunc(slices.Clone(exempt), func(r host.Request) bool { return !r.Urgent })
	chosen := distinct(slices.Concat(urgent, t.held, exempt))
	return chosen[:min(len(chosen), max(count, 0))], nil
}

// note remembers when the candidates were first seen, and forgets all others.
func (t *TimedTransactions) note(candidates []host.Request, now time.Time) {
	since := make(map[chain.Hash]time.Time, len(candidates))
	for _, r := range candidates {
		since[r.ID] = now
		if first, known := t.since[r.ID]; known {
			since[r.ID] = first
		}
	}
	t.since = since
}

// try brings held up to date. A full trial is made if a candidate has waited for one. Between those, a
// trial only confirms the transactions that a new block has passed over, so they end with a correct leader.
func (t *TimedTransactions) try(ctx context.Context, source TransactionSource, candidates []host.Request, waited bool, count int) error {
	tip, err := stm.Query(ctx, source.Tip)
	if err != nil {
		return err
	}
	if err := t.forgetGone(ctx, source); err != nil {
		return err
	}
	full := waited && tip.BlockNo >= t.fullFrom
	passedOver := len(t.held) > 0 && tip.BlockNo != t.triedOn
	if !full && !passedOver {
		return nil
	}
	next, err := source.NextTransactions(ctx, count)
	if err != nil {
		return err
	}
	t.triedOn = tip.BlockNo
	inBody := idsOf(next)
	omitted := func(r host.Request) bool { return !inBody[r.ID] }
	if !full {
		t.held = slices.DeleteFunc(t.held, omitted)
		return nil
	}
	t.held = next
	if slices.ContainsFunc(candidates, omitted) {
		t.fullFrom = tip.BlockNo + trialPause
	}
	return nil
}

// forgetGone drops the held transactions that are no longer pending. Those that node.Config.Select
// supplies are candidates without being in the mempool.
func (t *TimedTransactions) forgetGone(ctx context.Context, source TransactionSource) error {
	if len(t.held) == 0 {
		return nil
	}
	pool, err := stm.Query(ctx, source.PendingTransactions)
	if err != nil {
		return err
	}
	gone := idsOf(t.held)
	for id := range pool {
		delete(gone, id)
	}
	for id := range t.since {
		delete(gone, id)
	}
	t.held = slices.DeleteFunc(t.held, func(r host.Request) bool { return gone[r.ID] })
	return nil
}

func idsOf(requests []host.Request) map[chain.Hash]bool {
	ids := make(map[chain.Hash]bool, len(requests))
	for _, r := range requests {
		ids[r.ID] = true
	}
	return ids
}

// distinct removes all but the first of the requests with one ID.
func distinct(requests []host.Request) []host.Request {
	seen := make(map[chain.Hash]bool, len(requests))
	return slices.DeleteFunc(requests, func(r host.Request) bool {
		repeated := seen[r.ID]
		seen[r.ID] = true
		return repeated
	})
}
