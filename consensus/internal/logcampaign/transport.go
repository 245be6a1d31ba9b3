package logcampaign

import (
	"context"
	"math/rand/v2"

	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/internal/supervise"
	"github.com/synodkit/synod/stm"
)

// transport carries encoded messages over a campaign's network. In a sparse topology nodes relay
// for each other, since a leader expects every member to be reachable.
type transport struct {
	cluster *campaign.Cluster
	network *campaign.Network[envelope]
	random  *rand.Rand

	unreliable bool // some messages are also lost, duplicated or reordered
}

type envelope struct {
	from, to int
	raw      []byte
}

func newTransport(c *campaign.Cluster, r *rand.Rand) *transport {
	return &transport{c, campaign.NewNetwork[envelope](c), r, c.Faults.Has(campaign.Partitions) && r.IntN(4) == 0}
}

func (t *transport) send(ctx context.Context, sv *Machine) error {
	var delayed []envelope
	for {
		batch, err := stm.Atomically(ctx, func(tx *stm.Tx) (batch []envelope, err error) {
			for to := range t.cluster.Nodes() {
				for _, m := range sv.replica.Take(tx, to) {
					batch = append(batch, envelope{sv.node, to, m})
				}
			}
			if len(batch) == 0 {
				return nil, stm.ErrRetry
			}
			return batch, nil
		})
		if err != nil {
			return err
		}
		if t.unreliable {
			batch, delayed = t.disturb(batch, delayed)
		}
		for _, e := range batch {
			if err := t.forward(ctx, sv.node, e); err != nil {
				return err
			}
		}
	}
}

// disturb returns the messages to send now, and those to send after later ones.
func (t *transport) disturb(batch, delayed []envelope) (now, later []envelope) {
	for _, e := range batch {
		if t.random.IntN(40) > 0 {
			now = append(now, e)
		} else if t.random.IntN(2) == 0 {
			later = append(later, e)
		}
		if t.random.IntN(80) == 0 {
			later = append(later, e)
		}
	}
	if t.random.IntN(4) == 0 {
		return append(now, delayed...), later
	}
	return now, append(later, delayed...)
}

func (t *transport) forward(ctx context.Context, at int, e envelope) (err error) {
	next := e.to
	if t.cluster.Faults.Has(campaign.SparseTopology) {
		if next, err = stm.Query(ctx, func(tx *stm.Tx) int { return t.nextHop(tx, at, e.to) }); err != nil {
			return err
		}
	}
	return t.network.Send(ctx, at, next, e, len(e.raw))
}

// nextHop returns the next node on a shortest working path, or the destination if there is none.
func (t *transport) nextHop(tx *stm.Tx, from, to int) int {
	visited := campaign.Set(1 << to)
	for queue := []int{to}; len(queue) > 0; queue = queue[1:] {
		for _, peer := range (t.cluster.Peers[queue[0]] &^ visited).List() {
			if t.network.Session(tx, peer, queue[0]) == 0 || !t.cluster.Responsive(peer) {
				continue
			}
			if peer == from {
				return queue[0]
			}
			visited, queue = visited|1<<peer, append(queue, peer)
		}
	}
	return to
}

func (t *transport) receive(ctx context.Context, sv *Machine) error {
	for {
		_, e, err := t.network.Receive(ctx, sv.node)
		if err == nil {
			err = t.deliver(ctx, sv, e)
		}
		if err != nil {
			return err
		}
	}
}

func (t *transport) deliver(ctx context.Context, sv *Machine, e envelope) error {
	if e.to != sv.node {
		return t.forward(ctx, sv.node, e)
	}
	supervise.Carried(ctx, e.from, e.to, len(e.raw))
	return stm.Do(ctx, func(tx *stm.Tx) error { return sv.replica.Deliver(tx, e.from, e.raw) })
}
