package fence

import (
	"context"
	"crypto/rand"
	"sync/atomic"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/gate"
)

// Send carries a step to [Keeper.Accept], and returns its answer.
type Send func(context.Context, Step) (count uint64, err error)

// Prover is the node's side.
type Prover struct {
	store store.Store
	key   string
	calls atomic.Uint64 // of Prove

	turn     *gate.Semaphore // guards the rest
	last     Step
	accepted bool   // the signer has answered last
	count    uint64 // that answer
	covered  uint64 // so many calls began before the newest accepted step was made
}

// NewProver returns the prover of the store that holds a validator's votes.
func NewProver(st store.Store, validator sign.PublicKey) *Prover {
	return &Prover{store: st, key: stepKey(validator), turn: gate.NewSemaphore(1)}
}

// Prove returns nil once the signer refuses every copy of the store from before the call. Concurrent
// calls share steps.
func (p *Prover) Prove(ctx context.Context, send Send) error {
	call := p.calls.Add(1)
	return p.turn.With(ctx, 1, func(ctx context.Context) error {
		if call <= p.covered {
			return nil
		}
		if err := p.settle(ctx, send); err != nil {
			return err
		}
		calls := p.calls.Load()
		if err := p.take(ctx, send, Step{From: p.last.To, To: rand.Text(), Count: p.count}); err != nil {
			return err
		}
		p.covered = calls
		return nil
	})
}

// settle repeats a step whose answer is unknown. That proves nothing, since a copy may hold it too.
func (p *Prover) settle(ctx context.Context, send Send) error {
	if p.last.To == "" {
		if err := load(p.store, p.key, &p.last); err != nil {
			return err
		}
	}
	if p.accepted || p.last.To == "" {
		return nil
	}
	return p.take(ctx, send, p.last)
}

// take also saves a repeated step, whose first write may not be durable.
func (p *Prover) take(ctx context.Context, send Send, step Step) (err error) {
	p.last = step
	p.accepted = false
	if err := save(ctx, p.store, p.key, step); err != nil {
		return err
	}
	p.count, err = send(ctx, step)
	p.accepted = err == nil
	return err
}
