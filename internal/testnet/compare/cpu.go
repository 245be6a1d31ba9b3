package compare

import (
	"context"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Costs are the simulated times that computation takes.
type Costs struct {
	Sign   time.Duration `json:"sign_ns"`
	Verify time.Duration `json:"verify_ns"`
	Hash   time.Duration `json:"hash_kib_ns"`
}

// processor is the one core of a machine. The node's code takes no simulated time, so its work is
// charged afterwards, and nothing is sent or stored until that time has passed.
type processor struct {
	costs Costs
	busy  time.Duration // in all
	free  time.Time     // when the charged work ends

	signed, verified int64 // of the node's counters, what has been charged
}

func (p *processor) charge(ctx context.Context, work time.Duration) {
	if now := env.Now(ctx); p.free.Before(now) {
		p.free = now
	}
	p.free, p.busy = p.free.Add(work), p.busy+work
}

func (p *processor) hash(ctx context.Context, bytes int) {
	p.charge(ctx, p.costs.Hash*time.Duration(bytes)/1024)
}

// compute charges the machine's new signatures, and waits until all its work is done.
func (m *machine) compute(ctx context.Context) error {
	if m.node == nil { // it is starting
		return nil
	}
	c, err := stm.Query(ctx, m.signatures)
	if err != nil {
		return err
	}
	p := &m.cpu
	signed, verified := max(c.Signed-p.signed, 0), max(c.Verified-p.verified, 0) // another task may have been faster
	p.signed, p.verified = p.signed+signed, p.verified+verified
	p.charge(ctx, time.Duration(signed)*p.costs.Sign+time.Duration(verified)*p.costs.Verify)
	if wait := p.free.Sub(env.Now(ctx)); wait > 0 {
		return env.Sleep(ctx, wait)
	}
	return nil
}

// computingStore makes writes wait for a machine's processor.
type computingStore struct {
	store.Store
	machine *machine
}

func (s computingStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if err := s.machine.compute(ctx); err != nil {
		return nil, err
	}
	return s.Store.Apply(ctx, b, d)
}
