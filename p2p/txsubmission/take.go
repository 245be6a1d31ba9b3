package txsubmission

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// verifyMax bounds a call of BatchSink.VerifyBatch.
const verifyMax = 256

// take gives what came to the sink, in order, once all of it was found to be what was asked for.
func (p *pull) take(ctx context.Context, run []Announced, txs [][]byte) error {
	came, err := match(run, txs)
	if err != nil {
		return p.s.Invalid(err)
	}
	if err := p.retryIfDue(ctx); err != nil { // first: what came may depend on those
		return err
	}
	verifier, _ := p.sink.(BatchSink)
	gone, offered := false, 0
	for i, a := range run {
		if came[i] == nil {
			gone = true
			continue
		}
		if verifier != nil && offered%verifyMax == 0 {
			verifier.VerifyBatch(txs[offered:min(offered+verifyMax, len(txs))])
		}
		if err := p.offer(ctx, a, came[i]); err != nil {
			return err
		}
		offered++
	}
	if gone {
		p.waste(ctx)
	}
	return nil
}

// match finds the transaction that came for each id, or nil. What comes must be asked for, once, in order, and as long as announced.
func match(run []Announced, txs [][]byte) ([][]byte, error) {
	came := make([][]byte, len(run))
	at := 0
	for _, raw := range txs {
		id := chain.HashOf(raw)
		for at < len(run) && run[at].ID != id {
			at++
		}
		if at == len(run) {
			return nil, fmt.Errorf("txsubmission: transaction %v was not asked for, comes twice, or is out of order", id)
		}
		if len(raw) != int(run[at].Bytes) {
			return nil, fmt.Errorf("txsubmission: transaction %v has %d bytes, %d were announced", id, len(raw), run[at].Bytes)
		}
		came[at] = raw
		at++
	}
	return came, nil
}

// offer gives one transaction to the sink. While there is no room for it the session rests: nothing more is asked for.
func (p *pull) offer(ctx context.Context, a Announced, raw []byte) error {
	cfg := &p.client.cfg
	for n := 1; ; n++ {
		err := p.sink.Offer(ctx, raw)
		switch {
		case err == nil:
			p.conduct.useful()
			p.window.accepted()
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("%w: %w", ctx.Err(), context.Cause(ctx)) // err may be an ordinary refusal
		case cfg.Blame(err):
			return p.s.Invalid(err)
		case !cfg.Full(err):
			return p.refused(ctx, a.ID, raw, err)
		}
		again := env.Now(ctx).Add(pause(n, cfg.PauseMax)) // Room may know less than Offer
		known, err := p2p.Wait(ctx, p.s, func(tx *stm.Tx) bool { return p.room(tx, a, again) })
		if err != nil || known {
			return err
		}
	}
}

// room waits until a is known from elsewhere, or there is room for it and it is time to offer it again.
func (p *pull) room(tx *stm.Tx, a Announced, again time.Time) (known bool) {
	if p.sink.Has(tx, a.ID) {
		return true
	}
	tx.Check(p.sink.Room(tx, int(a.Bytes)) && env.Reached(tx, again))
	return false
}

// refused counts a refusal and keeps the transaction for a retry, unless the sink has it already.
func (p *pull) refused(ctx context.Context, id chain.Hash, raw []byte, why error) error {
	var generation uint64
	known, err := stm.Query(ctx, func(tx *stm.Tx) bool {
		generation = p.generation(tx)
		return p.sink.Has(tx, id)
	})
	if err != nil || known {
		return err
	}
	if retry := p.client.cfg.Retry; retry != nil && retry(why) {
		p.retries.keep(env.Now(ctx), generation, id, raw)
	}
	p.window.refused()
	p.waste(ctx)
	return nil
}

// waste counts what was of no use, and lets the next decision wait longer.
func (p *pull) waste(ctx context.Context) {
	p.conduct.rest(env.Now(ctx).Add(p.conduct.waste(p.client.cfg.PauseMax)))
}
