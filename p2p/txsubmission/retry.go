package txsubmission

import (
	"bytes"
	"context"
	"math"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// The limits of a session's retries. They hold for trusted peers too, which relay what anybody sends them.
const (
	keptMax      = 4 * windowMin
	keptBytesMax = RequestBytesMax

	// keepFor outlasts the interval between repetitions, each of which starts it anew. So a transaction
	// is kept while the peer has it, and does not come back long after the peer has dropped it.
	keepFor = repeatMax + repeatMin
	// retryPause, for each transaction that is refused again, allows retries as many checks as
	// fetches: a window a second.
	retryPause = time.Second / windowMin
)

// retryQueue holds a session's refused transactions, in the peer's order. The node may merely be
// behind the peer, as after a restart. The peer cannot be told when it has caught up, and would
// announce them again only after repeatMin. Until then, all that depend on them would be refused too.
type retryQueue struct {
	txs        []refusedTx
	generation uint64    // of the sink, when it refused them
	tip        chain.Tip // when the last pass began
	notBefore  time.Time // of the next pass
}

type refusedTx struct {
	id      chain.Hash
	raw     []byte
	until   time.Time
	retries int
}

// keep queues a refused transaction. A full queue keeps its older ones, on which it may depend.
func (q *retryQueue) keep(now time.Time, generation uint64, id chain.Hash, raw []byte) {
	if generation != q.generation {
		q.generation = generation
		q.txs = nil
	}
	q.expire(now)
	until := now.Add(keepFor)
	if i := slices.IndexFunc(q.txs, func(r refusedTx) bool { return r.id == id }); i >= 0 {
		q.txs[i].until = until
		q.txs[i].retries = 0
		return
	}
	size := len(raw)
	for _, r := range q.txs {
		size += len(r.raw)
	}
	if len(q.txs) < keptMax && size <= keptBytesMax {
		q.txs = append(q.txs, refusedTx{id: id, raw: bytes.Clone(raw), until: until}) // raw may pin the whole reply
	}
}

// expire drops the transactions that the peer has not sent for keepFor.
func (q *retryQueue) expire(now time.Time) {
	q.txs = slices.DeleteFunc(q.txs, func(r refusedTx) bool { return now.After(r.until) })
}

// generation returns that of a ForgetfulSink, and otherwise 0.
func (p *pull) generation(tx *stm.Tx) uint64 {
	if sink, ok := p.sink.(ForgetfulSink); ok {
		return sink.Generation(tx)
	}
	return 0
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
	p.retries.expire(env.Now(ctx))
	next := retryQueue{generation: p.retries.generation, tip: tip}
	fewest := math.MaxInt
	for _, r := range p.retries.txs {
		generation, err := stm.Query(ctx, p.generation)
		if err != nil || generation != next.generation {
			p.retries.txs = nil
			return err
		}
		err = p.sink.Offer(ctx, r.raw)
		if err == nil || !cfg.Retry(err) && !cfg.Full(err) {
			continue
		}
		r.retries++
		next.txs = append(next.txs, r)
		fewest = min(fewest, r.retries)
	}
	if len(next.txs) > 0 {
		wait := time.Duration(len(next.txs)) * retryPause
		next.notBefore = env.Now(ctx).Add(max(wait, pause(fewest, cfg.PauseMax)))
	}
	p.retries = next
	return nil
}

// moreIDsWithRetries is moreIDs, during which a second task retries: the peer may be silent for ever.
// A pass that has begun is finished.
func (p *pull) moreIDsWithRetries(ctx context.Context, idle initiatorIdle) (initiatorIdle, error) {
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
