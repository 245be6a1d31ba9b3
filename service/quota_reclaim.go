package service

import (
	"cmp"
	"context"
	"slices"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const (
	measureTimeouts = 10  // between measurements that neither a command nor a ping has caused
	reclaimHeights  = 256 // after which blocks without commands are worth pruning
)

// pruneTo implements host.Config.PruneTo. It spares what a reachable member still needs, since that may
// have no room for a snapshot either.
func (q quota) pruneTo(tx *stm.Tx) uint64 {
	if !q.low(tx) {
		return 0
	}
	height := q.group.height(tx)
	for _, p := range q.group.probes.Get(tx) {
		if p.err == nil {
			height = min(height, p.applied)
		}
	}
	return height
}

// run frees space while this member is within its reserve, and again after each further command.
func (q quota) run(ctx context.Context) error {
	g := q.group
	for commands, height := uint64(0), uint64(0); ctx.Err() == nil; {
		if q.measure(ctx).bytes >= 0 {
			_ = awaitFor(ctx, measureTimeouts*g.config.Timeout, q.low) // the loop checks ctx
			continue
		}
		now := g.applier.clock.Load(ctx)
		if err := env.Sleep(ctx, g.config.Timeout+g.config.Timeout/2); err != nil { // for the pings that pruneTo needs
			return err
		}
		if now == commands && peek(ctx, g.height) < height+reclaimHeights && !q.hasReleasedPins(ctx) {
			continue
		}
		began := env.Now(ctx)
		if q.reclaim(ctx) == nil { // the host reports a failure of the store or the machine
			commands, height = now, peek(ctx, g.height)
		}
		q.measure(ctx)
		_ = env.Sleep(ctx, 4*env.Now(ctx).Sub(began)) // the loop checks ctx
	}
	return ctx.Err()
}

func (q quota) hasReleasedPins(ctx context.Context) bool {
	m := q.group.applier.state.disk
	return m != nil && slices.ContainsFunc(m.pins.Load(ctx), func(p *diskPin) bool { return p.released.Load() })
}

// reclaim compacts the log, and has the stores give back what is deleted.
func (q quota) reclaim(ctx context.Context) (err error) {
	g, own := q.group, q.measure(ctx)
	if peek(ctx, g.orderer.members) == nil || own.bytes+own.reserve < 0 {
		return ErrNoSpace // the snapshot would fill the disk
	}
	if err = g.snapshot(ctx); err == nil && !g.traits.Log { // decisions are pruned with the next one
		limited, cancel := env.WithTimeout(ctx, attemptTimeouts*g.config.Timeout)
		_ = g.barrier(limited, attemptTimeouts*g.config.Timeout) // any later block does as well
		cancel()
	}
	stores := []store.Store{g.config.Node.Store()}
	if m := g.applier.state.disk; m != nil {
		stores, err = append(stores, m.store.store), cmp.Or(err, m.Sync(ctx))
	}
	for _, st := range stores {
		if r, ok := st.(interface{ Reclaim(context.Context) error }); ok {
			err = cmp.Or(err, newBatchWriter(st).flush(ctx, store.Visible), r.Reclaim(ctx))
		}
	}
	return err
}
