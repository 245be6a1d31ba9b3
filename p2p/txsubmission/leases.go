package txsubmission

import (
	"context"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// leaseWait bounds a session's waits for the leases of others. Each lease ends by itself, but peers
// that take turns could hold up one pending ID after another.
type leaseWait struct {
	ids         int           // the oldest so many pending IDs share one limit
	spent       time.Duration // on those, and in vain before them
	brought     int           // of those, by other sessions
	fetched     int           // by this one after all
	ignoreUntil time.Time     // set when the limit is reached
}

// settle counts the IDs of a plan. The next IDs get a new limit only if others have brought at least half
// of these, so waits in vain add up.
func (w *leaseWait) settle(p plan) {
	if w.ids == 0 {
		return
	}
	w.ids = max(w.ids-p.done, 0)
	w.brought += p.known
	w.fetched += len(p.run)
	if w.ids == 0 && w.brought >= w.fetched {
		w.spent = 0
	}
}

// ownLeases returns the set in which the session takes its leases.
func (p *pull) ownLeases() *gate.Leases[chain.Hash] {
	if p.essential {
		return p.client.essentialLeases
	}
	return p.client.leases
}

// heededLeases returns a function that reports whether the session leaves an ID to another.
func (p *pull) heededLeases(tx *stm.Tx) func(chain.Hash) bool {
	if !env.Reached(tx, p.wait.ignoreUntil) {
		return func(chain.Hash) bool { return false }
	}
	essential := p.client.essentialLeases.Held(tx)
	if p.essential {
		return essential
	}
	public := p.client.leases.Held(tx)
	return func(id chain.Hash) bool { return essential(id) || public(id) }
}

// awaitLease waits while another session fetches the oldest pending transaction. The limit exceeds one
// lease, so that a single late peer is replaced by one other and not by all.
func (p *pull) awaitLease(ctx context.Context) error {
	w := &p.wait
	if w.ids == 0 {
		*w = leaseWait{ids: len(p.pending), spent: w.spent}
	}
	leaseFor := p.client.cfg.LeaseFor
	began := env.Now(ctx)
	deadline := began.Add(leaseFor - w.spent).Add(leaseFor / 4)
	overrun, err := p2p.Wait(ctx, p.s, func(tx *stm.Tx) bool {
		id := p.pending[0].ID
		if p.sink.Has(tx, id) || !p.heededLeases(tx)(id) {
			return false
		}
		tx.Check(env.Reached(tx, deadline))
		return true
	})
	w.spent += env.Since(ctx, began)
	if overrun {
		*w = leaseWait{ignoreUntil: env.Now(ctx).Add(leaseFor)}
	}
	return err
}
