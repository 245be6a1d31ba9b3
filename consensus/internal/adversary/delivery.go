package adversary

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/internal/supervise"
	"github.com/synodkit/synod/stm"
)

const (
	withheld    = 1000 * time.Hour // the delay of a message that waits for the adversary
	tooLate     = 2 * withheld     // that of one that waits until its receiver has signed something else
	repairEvery = 3 * timeout
	batchMax    = 32 // deliveries in one transaction, so that they fit into a replica's queue
)

// delivery is one of a fact, a body, a decision or a direct message on its way.
type delivery struct {
	from, to *node
	due      time.Duration // 0: ahead of all others in this tick
	conceded bool          // the adversary has had to let it through

	fact                   *message
	body, decision, direct []byte
}

// output is what a replica has sent or asked for during a tick.
type output struct {
	from    *node
	facts   []host.Signed
	cursor  uint64
	missing []chain.Hash
	direct  []delivery
}

// step lets one tick pass.
func (w *network) step(ctx context.Context) {
	w.sleep(ctx)
	outputs, err := stm.Query(ctx, w.collect)
	w.fail(err)
	for _, o := range outputs {
		w.forward(ctx, o)
	}
	if w.deceiver != nil {
		w.deceiver.answer()
	}
	for _, n := range w.nodes {
		// Correct members get the time to decide by their own rules.
		if d, known := w.learnable[n.height+1]; known && (n.role != correct || w.disturb == nil && w.now > d.at+timeout+w.latency) {
			w.catchUp(n)
		}
	}
	if w.disturb == nil && w.now >= w.repairedAt+repairEvery+w.latency {
		w.repair(ctx)
	}
	if first := takeDue(&w.pending, 0); len(first) > 0 {
		w.deliver(ctx, first)
		w.fail(env.Sleep(ctx, time.Nanosecond))
	}
	if w.review != nil {
		w.review()
	}
	w.deliver(ctx, takeDue(&w.pending, w.now))
}

func (w *network) collect(tx *stm.Tx) (outputs []output) {
	for _, n := range w.nodes {
		if n.replica == nil {
			continue
		}
		o := output{from: n, missing: n.replica.Missing(tx)}
		o.facts, o.cursor = n.replica.Feed(tx, n.cursor)
		if w.format.Direct {
			o.direct = w.takeDirect(tx, n)
		}
		if len(o.facts)+len(o.missing)+len(o.direct) > 0 {
			outputs = append(outputs, o)
		}
	}
	return outputs
}

func (c *cluster) takeDirect(tx *stm.Tx, from *node) (taken []delivery) {
	for i, m := range c.members {
		for _, raw := range from.replica.Take(tx, m.ID) {
			taken = append(taken, delivery{from: from, to: c.nodes[i], direct: raw})
		}
	}
	return taken
}

func (w *network) forward(ctx context.Context, o output) {
	from := o.from
	from.cursor = o.cursor
	for _, s := range o.facts {
		w.forwardFact(ctx, from, s)
	}
	for _, hash := range o.missing {
		if raw := w.body(ctx, hash); raw != nil {
			w.pending = append(w.pending, delivery{from: from, to: from, due: w.now + w.latency, body: raw})
		}
	}
	for _, d := range o.direct {
		if w.disturb != nil && w.oneIn(8) {
			w.sendDirect(d)
		}
		w.sendDirect(d)
	}
}

// sendDirect loses a message that the adversary would withhold.
func (w *network) sendDirect(d delivery) {
	d.due = w.now + w.latency
	if w.disturb != nil {
		d.due += w.disturb(d.from, d.to)
	}
	if d.due < withheld {
		w.pending = append(w.pending, d)
	}
}

func (w *network) forwardFact(ctx context.Context, from *node, s host.Signed) {
	if s.Repeat && w.disturb != nil || s.Origin != from.config.Self && (from.role != correct || w.disturb != nil) {
		return
	}
	for _, hash := range s.Bodies {
		w.body(ctx, hash)
	}
	m := w.parse(s.Raw)
	if m == nil || from.role != correct && m.Author != from.member {
		return
	}
	if from.role == twin && !s.Repeat {
		w.deceiver.note(m)
	}
	if w.keep(m, w.now) {
		if from.role == correct {
			m.addressee = s.To
			w.logf("%v signs %v", from, m)
		}
		if w.said != nil {
			w.said(from, m)
		}
	}
	for _, to := range w.nodes {
		if !m.routed.Has(to.number) && to.role != twin && (s.To == "" || s.To == to.config.Self) {
			w.send(from, to, m, 0)
		}
	}
}

// body returns a body that any replica has or had, or nil.
func (w *network) body(ctx context.Context, hash chain.Hash) []byte {
	if w.bodies[hash] == nil {
		raw, err := stm.Query(ctx, func(tx *stm.Tx) (raw []byte) {
			for _, n := range w.nodes {
				if n.replica != nil && raw == nil {
					raw, _ = n.replica.Body(tx, hash)
				}
			}
			return raw
		})
		w.fail(err)
		w.bodies[hash] = raw
	}
	return w.bodies[hash]
}

// send routes a fact. No replica gets one in its own name, which it would take for a loss of data.
func (w *network) send(from, to *node, m *message, delay time.Duration) {
	d := delivery{from: from, to: to, due: w.now + w.latency + delay, fact: m}
	if to.role == observer {
		d.due = 0
	}
	m.routed |= 1 << to.number
	if m.Author != to.member {
		w.pending = append(w.pending, d)
	}
}

// catchUp gives a node the next decision, if a member has it.
func (w *network) catchUp(n *node) {
	if d, known := w.learnable[n.height+1]; known && n.replica != nil {
		if !n.honest() {
			d.raw = w.withoutSigner(d.raw, n.member)
		}
		w.pending = append(w.pending, delivery{from: d.by, to: n, decision: d.raw})
	}
}

// repair does what sessions do after a stall: each correct member gets the facts that another holds.
func (w *network) repair(ctx context.Context) {
	w.repairedAt = w.now
	var all []*message
	holders := map[*message]campaign.Set{}
	for _, n := range w.nodes {
		if n.role != correct || n.replica == nil {
			continue
		}
		held, err := stm.Query(ctx, n.replica.Current)
		w.fail(err)
		for _, s := range held {
			if m := w.byRaw[string(s.Raw)]; m != nil && m.at+w.latency < w.now {
				if holders[m] == 0 {
					all = append(all, m)
				}
				holders[m] |= 1 << n.number
			}
		}
	}
	for _, m := range all {
		for _, to := range w.nodes {
			if to.role == correct && to.Booted() && !holders[m].Has(to.number) {
				w.send(w.nodes[holders[m].List()[0]], to, m, 0)
			}
		}
	}
}

func takeDue(pending *[]delivery, now time.Duration) (due []delivery) {
	kept := 0
	for i := range *pending {
		if d := &(*pending)[i]; d.due > now {
			if kept != i {
				(*pending)[kept] = *d
			}
			kept++
		} else if d.to.Booted() {
			due = append(due, *d)
		}
	}
	*pending = (*pending)[:kept]
	return due
}

func (w *network) deliver(ctx context.Context, due []delivery) {
	w.rand.Shuffle(len(due), func(i, j int) { due[i], due[j] = due[j], due[i] })
	slices.SortStableFunc(due, func(a, b delivery) int { return a.to.number - b.to.number })
	size := batchMax
	if w.singly {
		size = 1
	}
	for batch := range slices.Chunk(due, size) {
		w.fail(stm.Do(ctx, func(tx *stm.Tx) error {
			for _, d := range batch {
				if err := w.hand(tx, d); err != nil && !errors.Is(err, host.ErrStopped) {
					return err
				}
			}
			return nil
		}))
		if w.singly {
			w.fail(env.Sleep(ctx, time.Nanosecond))
		}
	}
	for _, d := range due {
		d.count(ctx)
		if d.fact != nil {
			d.fact.received |= 1 << d.to.number
		}
	}
}

// count reports a delivery to the run's supervisor. A body that a node has asked for names no other sender,
// and so belongs to no link.
func (d delivery) count(ctx context.Context) {
	if d.from == d.to {
		return
	}
	bytes := len(d.decision) + len(d.direct)
	if d.fact != nil {
		bytes += len(d.fact.raw)
	}
	supervise.Carried(ctx, d.from.member, d.to.member, bytes)
}

func (w *network) hand(tx *stm.Tx, d delivery) error {
	r, peer := d.to.replica, d.from.config.Self
	switch {
	case r == nil:
		return nil
	case d.direct != nil:
		return r.Deliver(tx, peer, d.direct)
	case d.body != nil:
		return r.ReceiveBody(tx, string(peer), d.body)
	case d.fact == nil:
		return r.ReceiveDecision(tx, string(peer), d.decision)
	}
	var bodies [][]byte
	for _, hash := range d.fact.Bodies {
		if raw := w.bodies[hash]; len(raw) > 0 {
			bodies = append(bodies, raw)
		}
	}
	return r.Receive(tx, string(peer), d.fact.raw, bodies...)
}
