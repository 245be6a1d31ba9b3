package mempool

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/queue"
)

// pool implements [Pool], which documents the exported methods.
type pool[S, X any] struct {
	cfg Config[S, X]
	extensions[S, X]
	journal *journal[X]

	// Additions append to content and index; all other changes are the sync task's.
	content *stm.Var[*content[S, X]]
	index   index[X]
	late    *queue.Queue[*local[X]] // transactions that became local when they were on the chain already, or were replaced in the queue, at most LocalMax; emptied by the sync task
	lates   queue.Gauge             // of late
	bids    *queue.Queue[*bid[X]]   // at most bidsMax; decided by the sync task
	own     *stm.Var[uint64]        // ticket of the newest that was added by no lane
	totals  *stm.Var[Stats]         // counts of the sync task
	failed  *stm.Var[error]         // wraps ErrClosed

	position *stm.Var[*position[S, X]] // on the tip of content
	task     *stm.Var[string]          // the goroutine of the sync task

	rejections *stm.Var[[]refusal[X]] // of pending transactions; Reject appends, the sync task empties
	generation *stm.Var[uint64]       // see Lane.Generation

	gaps      *stm.Var[gaps[X]]      // exactly the transactions whose stage is Queued
	unblocked *queue.Queue[sequence] // queued nonces whose predecessor was appended; emptied by the sync task
	unblocks  queue.Gauge            // of unblocked
	progress  *stm.Var[promotions]   // of the sync task with unblocked
}

// open is a pool whose tasks are not started.
func open[S, X any](ctx context.Context, cfg Config[S, X]) (*pool[S, X], *syncer[S, X], error) {
	if err := cfg.complete(); err != nil {
		return nil, nil, err
	}
	l := cfg.Limits
	p := &pool[S, X]{
		cfg: cfg, journal: newJournal[X](cfg.Store, l),
		content: stm.NewVar(&content[S, X]{next: 1}).Label("mempool.content"),
		index:   newIndex[X](env.Rand(ctx), l.CountMax+l.LocalMax+l.HistoryMax),
		own:     stm.NewVar(uint64(0)).Label("mempool.own"),
		totals:  stm.NewVar(Stats{}).Label("mempool.totals"),
		failed:  stm.NewVar[error](nil).Label("mempool.failed"),
	}
	p.position = stm.NewVar(new(position[S, X])).Label("mempool.position")
	p.task = stm.NewVar("").Label("mempool.task")
	p.rejections = stm.NewVar[[]refusal[X]](nil).Label("mempool.rejections")
	p.generation = stm.NewVar(uint64(0)).Label("mempool.generation")
	p.late = queue.Unbounded[*local[X]](&p.lates).Label("mempool.late")
	p.bids = queue.FIFO(bidsMax, queue.Wait[*bid[X]]()).Label("mempool.bids")
	p.extensions = extensionsOf(cfg.Ledger)
	p.gaps = stm.NewVar(newGaps[X]()).Label("mempool.gaps")
	p.unblocked = queue.Unbounded[sequence](&p.unblocks).Label("mempool.unblocked")
	p.progress = stm.NewVar(promotions{}).Label("mempool.promotions")
	locals, malformed, err := p.journal.load(ctx, cfg.Ledger.Parse)
	if err != nil {
		return nil, nil, err
	}
	if cfg.Index == nil {
		err = p.journal.loadProgress(locals, malformed)
	} else {
		err = p.journal.dropProgress(ctx)
	}
	if err != nil {
		return nil, nil, err
	}
	t := newSyncer(p)
	if err := t.resume(ctx, locals); err != nil {
		return nil, nil, err
	}
	return p, t, t.refuseMalformed(ctx, malformed)
}

func (p *pool[S, X]) start(ctx context.Context, s *registry.Scope, t *syncer[S, X]) error {
	for _, d := range []struct {
		name string
		run  func(ctx context.Context) error
	}{{"mempool.journal", p.journal.run}, {"mempool", t.run}} {
		err := s.Daemon(ctx, d.name, func(ctx context.Context, ready func()) error {
			ready()
			err := d.run(ctx)
			p.close(ctx, err)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// close makes all commands fail from now on.
func (p *pool[S, X]) close(ctx context.Context, cause error) {
	closed := ErrClosed
	if cause != nil {
		closed = fmt.Errorf("%w: %w", ErrClosed, cause)
	}
	_ = stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error {
		if p.failed.Get(tx) == nil {
			p.failed.Set(tx, closed)
		}
		return nil
	})
}

// newItem completes an item with what the ledger says of it.
func (p *pool[S, X]) newItem(it item[X]) *item[X] {
	if p.describer != nil {
		it.traits = p.describer.Traits(it.x)
		if it.traits.Space > 0 && len(it.traits.Parts) > 0 {
			it.sender = it.traits.Parts[0]
		} else {
			it.sender = p.sequence(&it).sender
		}
	}
	return &it
}

func (p *pool[S, X]) Has(tx *stm.Tx, id chain.Hash) bool {
	r := p.index.find(tx, id)
	return r != nil && (r.stage != Refused || r.local != nil)
}

func (p *pool[S, X]) Room(tx *stm.Tx, bytes int) bool { return p.Lane("").Room(tx, bytes) }

func (p *pool[S, X]) room(c *content[S, X], lane string, size share) bool {
	l := &p.cfg.Limits
	return c.size.plus(size).within(l.all()) && (lane == "" || l.admits(c.lanes.all, c.lanes.of(lane), size))
}

func (p *pool[S, X]) After(tx *stm.Tx, ticket uint64) (next uint64, id chain.Hash, bytes int, ok bool) {
	if next, it := p.content.Get(tx).after(ticket); it != nil {
		return next, it.id, len(it.raw), true
	}
	return 0, id, 0, false
}

func (p *pool[S, X]) Bytes(tx *stm.Tx, id chain.Hash) ([]byte, bool) {
	if r := p.index.find(tx, id); r != nil && r.stage == Pending {
		return r.item.raw, true
	}
	return nil, false
}

// Status answers for the pool's own tip, as [Pool.Lagging] does.
func (p *pool[S, X]) Status(tx *stm.Tx, id chain.Hash) Status {
	return p.statusOf(tx, id, p.index.find(tx, id))
}

// statusOf is Status for a transaction with record r, which may be nil.
func (p *pool[S, X]) statusOf(tx *stm.Tx, id chain.Hash, r *record[X]) Status {
	if r == nil {
		return p.withIndex(tx, id, Status{})
	}
	if err := r.doubt(); err != nil {
		return Status{Err: err}
	}
	return p.withIndex(tx, id, Status{Stage: r.stage, At: r.at(), Err: r.err()})
}

func (p *pool[S, X]) Limits() Limits { return p.cfg.Limits }

func (p *pool[S, X]) Stats(tx *stm.Tx) Stats {
	st, c, u := p.totals.Get(tx), p.content.Get(tx), p.journal.usage.Get(tx)
	st.Count, st.SizeBytes, st.Cost, st.Local, st.LocalBytes, st.Added = c.size.count, c.size.bytes, int(c.size.cost), u.count, u.bytes, c.added
	st.Queued = p.gaps.Get(tx).size.count
	return st
}
