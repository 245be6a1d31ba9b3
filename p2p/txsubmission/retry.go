package txsubmission

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// retriesMax is how often a transaction is offered again. With the default PauseMax that takes longer
// than repeatMax, and each repetition starts the count anew.
const retriesMax = 70

// retryLimits bound what a session's retries cost.
type retryLimits struct {
	count, bytes int
	pause        time.Duration // for each transaction that is refused again
}

// retryLimitsFor lets a stranger's retries take no more checks than its fetches can: a window a second.
func retryLimitsFor(trusted bool) retryLimits {
	if trusted {
		return retryLimits{count: 1024, bytes: 4 * RequestBytesMax, pause: time.Millisecond}
	}
	return retryLimits{count: 4 * WindowMax, bytes: RequestBytesMax, pause: time.Second / WindowMax}
}

// retryQueue holds a session's refused transactions, in the peer's order. The node may merely be
// behind the peer, as after a restart. The peer cannot be told when it has caught up, and would
// announce them again only after repeatMin. Until then, all that depend on them would be refused too.
type retryQueue struct {
	txs       []refusedTx
	bytes     int
	tip       chain.Tip // when the last pass began
	notBefore time.Time // of the next pass
}

type refusedTx struct {
	id      chain.Hash
	raw     []byte
	retries int
}

// keep queues a refused transaction. A full queue keeps its older ones, on which it may depend.
func (p *pull) keep(id chain.Hash, raw []byte) {
	q, limits := &p.retries, retryLimitsFor(p.essential)
	if i := slices.IndexFunc(q.txs, func(r refusedTx) bool { return r.id == id }); i >= 0 {
		q.txs[i].retries = 0
		return
	}
	if len(q.txs) < limits.count && q.bytes+len(raw) <= limits.bytes {
		q.txs = append(q.txs, refusedTx{id: id, raw: bytes.Clone(raw)}) // raw may pin the whole reply
		q.bytes += len(raw)
	}
}

// retryDue reports whether the queue may be offered again.
func (p *pull) retryDue(tx *stm.Tx) bool {
	q := &p.retries
	return len(q.txs) > 0 && env.Reached(tx, q.notBefore) && p.client.cfg.Tip(tx) != q.tip
}

// retryIfDue offers the queue again, if the tip has moved and the pause is over.
func (p *pull) retryIfDue(ctx context.Context) error {
	if len(p.retries.txs) == 0 {
		return nil
	}
	due, err := stm.Query(ctx, p.retryDue)
	if err != nil || !due {
		return err
	}
	return p.retry(ctx)
}

// retry offers the queue in order, and keeps what is refused again.
func (p *pull) retry(ctx context.Context) error {
	cfg := &p.client.cfg
	tip, err := stm.Query(ctx, cfg.Tip)
	if err != nil {
		return err
	}
	next := retryQueue{tip: tip}
	refusals, fewest := 0, retriesMax
	for _, r := range p.retries.txs {
		err := p.sink.Offer(ctx, r.raw)
		if err == nil || !cfg.Retry(err) && !cfg.Full(err) {
			continue
		}
		refusals++
		r.retries++
		if r.retries < retriesMax {
			next.txs = append(next.txs, r)
			next.bytes += len(r.raw)
			fewest = min(fewest, r.retries)
		}
	}
	if refusals > 0 {
		wait := time.Duration(refusals) * retryLimitsFor(p.essential).pause
		next.notBefore = env.Now(ctx).Add(max(wait, pause(fewest, cfg.PauseMax)))
	}
	p.retries = next
	return nil
}

// moreIDsWithRetries is moreIDs, during which a second task retries: the peer may be silent for ever.
// A pass that has begun is finished.
func (p *pull) moreIDsWithRetries(ctx context.Context, idle InitiatorIdle) (InitiatorIdle, error) {
	answered := stm.NewVar(false)
	var sessionErr error
	err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		s.Go("retry", func(ctx context.Context) error { return p.retryUntil(ctx, answered) })
		idle, sessionErr = p.moreIDs(ctx, idle)
		if sessionErr != nil {
			return sessionErr
		}
		return stm.Do(ctx, func(tx *stm.Tx) error {
			answered.Set(tx, true)
			return nil
		})
	})
	if sessionErr != nil {
		return idle, sessionErr // as the session has it, not wrapped by the scope
	}
	return idle, err
}

func (p *pull) retryUntil(ctx context.Context, stop *stm.Var[bool]) error {
	for len(p.retries.txs) > 0 {
		stopped, err := stm.Query(ctx, func(tx *stm.Tx) bool {
			tx.Check(stop.Get(tx) || p.retryDue(tx))
			return stop.Get(tx)
		})
		if err != nil || stopped {
			return err
		}
		if err := p.retry(ctx); err != nil {
			return err
		}
	}
	return nil
}
