package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/stm"
)

// evidenceRetry is the pause before evidence is offered again to a full mempool.
const evidenceRetry = time.Second

// verifyEvidence is the verifier that the ledger gets.
func (e *Engine) verifyEvidence(x ledger.Evidence) error {
	if e.VerifyEvidence == nil {
		return fmt.Errorf("%w: protocol %q has none", ledger.ErrEvidence, e.Name)
	}
	if err := e.VerifyEvidence(x); err != nil {
		return fmt.Errorf("%w: %w", ledger.ErrEvidence, err)
	}
	return nil
}

// reportEvidence submits each stored equivocation to the mempool. The ledger refuses those that it
// has already punished.
func (e *evidence) reportEvidence(ctx context.Context, to ledger.Slashing, pool *mempool.Pool[any, any], alerts *alerts) error {
	reported := map[sign.PublicKey]bool{}
	for {
		q, err := stm.Query(ctx, func(tx *stm.Tx) *Equivocation {
			all := e.Equivocations(tx)
			i := slices.IndexFunc(all, func(q *Equivocation) bool { return !reported[q.Key] })
			tx.Check(i >= 0)
			return all[i]
		})
		if err != nil {
			return err
		}
		if raw := to.EvidenceTransaction(ledger.Evidence{Offender: q.Key, First: q.First, Second: q.Second}); raw != nil {
			_, err = pool.Submit(ctx, raw)
		}
		switch {
		case errors.Is(err, mempool.ErrFull):
			if err := env.Sleep(ctx, evidenceRetry); err != nil {
				return err
			}
			continue
		case errors.Is(err, mempool.ErrMalformed):
			alerts.warn(ctx, "evidence", PeerEvent{Kind: Disagreed, Err: fmt.Errorf("node: the ledger cannot parse its evidence against %v: %w", q.Key, err)})
		}
		reported[q.Key] = true
	}
}
