package bftchain

import (
	"context"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

const (
	auditSlots = 10 // between two audits

	// auditIntervalMin keeps audits, which execute a block, rare when slots are short.
	auditIntervalMin = time.Second
)

// audit tries a block of the pending transactions from time to time, which removes those that only Apply
// refuses. A follower proposes nothing, so its pool would otherwise fill up with what the validators have rejected.
//
//go:noinline
func audit(ctx context.Context, g chain.Genesis, m modules) error {
	t := &tree{modules: m}
	for {
		if err := stm.Await(ctx, t.waiting); err != nil {
			return err
		}
		if err := env.Sleep(ctx, max(auditSlots*g.SlotLength, auditIntervalMin)); err != nil {
			return err
		}
		parent := stm.Peek(ctx, t.final)
		slot := max(g.SlotAt(env.Now(ctx)), parent.tip.Point.Slot+1)
		if _, err := t.pick(ctx, parent, chain.BodyBytesMax, t.trialOn(parent, slot)); err != nil {
			return err
		}
	}
}
