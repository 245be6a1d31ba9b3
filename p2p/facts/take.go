package facts

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// leaseFor is how long others wait for a fact that one session verifies; then they may too.
const leaseFor = time.Second

// watchAfter is how long a session works on a message before it watches its stream, which withdrawn needs. It
// does not watch at once, because that ends the time which package account counts as the peer's load.
const watchAfter = time.Second

var errWatchDue = errors.New("facts: the stream must be watched first")

// take checks what came, cheapest first, and hands over what is new.
func (p *pull[F]) take(ctx context.Context, m *MsgFacts, watchAt time.Time) error {
	before := p.at
	facts, err := p.read(m)
	if err != nil {
		return p.s.Invalid(err)
	}
	t, err := stm.Query(ctx, func(tx *stm.Tx) task[F] { return p.lease(tx, facts) })
	if err != nil || t.lease == nil {
		return err
	}
	defer func() { // cannot fail: it never waits
		_ = stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error { p.leases.Release(tx, t.lease); return nil })
	}()
	p.granted[0].useful = true
	if err := p.cfg.Verify(t.facts); err != nil {
		return p.s.Invalid(err)
	}
	for ; p.cfg.Singly && len(t.facts) > 1; t.facts = t.facts[1:] { // the cursor moves only with the last fact
		if err := p.handOver(ctx, t, Batch[F]{p.s.Peer(), m.Urgency, t.facts[:1:1], before}, watchAt); err != nil {
			return err
		}
		p.acknowledge(ctx)
	}
	return p.handOver(ctx, t, Batch[F]{p.s.Peer(), m.Urgency, t.facts, p.at}, watchAt)
}

// handOver gives Take those of the task's facts that are in b, as far as they are still new.
func (p *pull[F]) handOver(ctx context.Context, t task[F], b Batch[F], watchAt time.Time) error {
	watched := false
	give := func(tx *stm.Tx) error {
		if !watched && env.Reached(tx, watchAt) {
			return errWatchDue
		}
		if err := p.withdrawn(tx); err != nil {
			return err
		}
		facts, late, expired := b.Facts, p.late.Get(tx), env.Reached(tx, t.lease.Until())
		if expired || late != t.late { // the holder of an expired lease may have taken ours
			facts = p.fresh(tx, facts) // others may have been faster
		}
		if len(facts) == 0 {
			return nil
		}
		if expired {
			p.late.Set(tx, late+1)
		}
		return p.cfg.Take(tx, Batch[F]{b.Peer, b.Urgency, facts, b.At})
	}
	if err := stm.Do(ctx, give); !errors.Is(err, errWatchDue) {
		return err
	}
	p.stream.Watch()
	watched = true
	return stm.Do(ctx, give)
}

// withdrawn returns the reset by which the peer has given up on this session because it is too slow. What the
// session still holds may then be so old that other nodes have forgotten it, and would take it again if it
// were relayed. The facts of a peer that has merely left stay good.
func (p *pull[F]) withdrawn(tx *stm.Tx) error {
	reset, ok := errors.AsType[*p2p.ResetError](p.stream.Gone(tx))
	if ok && (reset.Code == p2p.CodeLimit || reset.Code == p2p.CodeViolation) {
		return reset
	}
	return nil
}

// task is what a session verifies, and keeps others from verifying meanwhile.
type task[F any] struct {
	facts []Read[F]
	lease *gate.Lease[chain.Hash] // nil if there is nothing new
	late  uint64                  // Client.late when the lease was taken
}

// lease takes what is new, once no other session is busy with a part of it.
func (p *pull[F]) lease(tx *stm.Tx, facts []Read[F]) task[F] {
	t := task[F]{facts: p.fresh(tx, facts)}
	if len(t.facts) == 0 {
		return t
	}
	ids, held := make([]chain.Hash, len(t.facts)), p.leases.Held(tx)
	for i, f := range t.facts {
		tx.Check(!held(f.ID))
		ids[i] = f.ID
	}
	t.lease, t.late = p.leases.Take(tx, leaseFor, ids...), p.late.Get(tx)
	return t
}

func (p *pull[F]) fresh(tx *stm.Tx, facts []Read[F]) (fresh []Read[F]) {
	for _, f := range facts {
		if p.cfg.New(tx, p.s.Peer(), f) {
			fresh = append(fresh, f)
		}
	}
	return fresh
}

// read checks all that can be known of a message by itself.
func (p *pull[F]) read(m *MsgFacts) ([]Read[F], error) {
	u, w := m.Urgency, &p.granted[0]
	w.facts -= len(m.Facts)
	for _, raw := range m.Facts {
		w.bytes -= len(raw)
	}
	if w.facts < 0 || w.bytes < 0 {
		return nil, fmt.Errorf("%w: %d facts and %d bytes more than were granted", ErrUnasked, -min(w.facts, 0), -min(w.bytes, 0))
	}
	if p.known[u] && (m.Next < p.at[u] || m.Next-p.at[u] < uint64(len(m.Facts))) {
		return nil, fmt.Errorf("%w: %d facts from %d on end at %d", ErrReplay, len(m.Facts), p.at[u], m.Next)
	}
	p.at[u], p.known[u] = m.Next, true
	facts := make([]Read[F], 0, len(m.Facts))
	seen := make(map[chain.Hash]struct{}, len(m.Facts))
	for _, raw := range m.Facts {
		if !p.cfg.Match(w.filter, raw) {
			return nil, fmt.Errorf("%w: the filter excludes it", ErrUnasked)
		}
		f := Of(raw)
		if _, twice := seen[f.ID]; twice {
			continue // a source may say something again, and both be still to be sent
		}
		seen[f.ID] = struct{}{}
		v, err := p.cfg.Parse(raw)
		if err != nil {
			return nil, err
		}
		facts = append(facts, Read[F]{f, v})
	}
	return facts, nil
}
