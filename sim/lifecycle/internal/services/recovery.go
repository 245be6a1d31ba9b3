package services

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
)

// backup is a file, and what it must contain.
type backup struct {
	service.Backup
	data   []byte
	source *history
	floor  uint64 // it has at least the commands up to this index

	uncommitted bool // it ends with log entries, which the new cluster applies before it skips indexes
	unapplied   bool // those entries must supply the commands up to floor, which only another member had applied
}

func (m *member) backUp(ctx context.Context) (*backup, error) {
	b := &backup{source: m.cluster.history, floor: m.cluster.floor}
	err := m.do(ctx, progressTimeouts, func(ctx context.Context, p *process) (err error) {
		var file bytes.Buffer
		b.Backup, err = p.replica.Backup(ctx, &file)
		b.data = file.Bytes()
		return err
	})
	m.w.logf("the operator backs up %s: %d bytes, %+v, %s", m, len(b.data), b.Backup, m.w.named(fmt.Sprint(err)))
	return b, err
}

// backUp takes a backup under load. After the episode the cluster is lost, and the backup is restored.
func (w *world) backUp(ctx context.Context, r *rand.Rand) {
	m := pick(r, w.members...)
	if b, err := m.backUp(ctx); err == nil {
		w.afterwards = func(ctx context.Context) { w.restore(ctx, r, b) }
	} else if w.alone {
		w.stuck(ctx, "operations complete", "Backup has failed on %s: %v", m, err)
	}
}

// loseQuorum destroys too many voters after the episode, and follows the manual's recovery.
func (w *world) loseQuorum(_ context.Context, r *rand.Rand) {
	w.afterwards = func(ctx context.Context) {
		voters := those(w.shuffled(r), func(m *member) bool { return !m.learner })
		lost := voters[:w.spare()+1]
		survivors := w.others(lost...)
		if len(survivors) == 0 {
			return
		}
		w.together(ctx, func(ctx context.Context, s *registry.Scope) {
			spawn(s, func(ctx context.Context) { w.burst(ctx, r, 10, w.Padding, w.Timeout) })
			w.sleep(ctx, 20*w.Latency)
			w.logf("%v are lost for good", lost)
			for _, m := range lost {
				m.losePower(ctx)
			}
		})
		best := w.salvage(ctx, survivors)
		if ctx.Err() == nil {
			w.Reach(pathFenced)
			w.restore(ctx, r, best)
		}
	}
}

// salvage fences the survivors and returns the best of their backups. It must have all that any has applied.
func (w *world) salvage(ctx context.Context, survivors []*member) (best *backup) {
	var floor uint64
	for _, m := range survivors {
		w.logf("the operator fences %s", m)
		err := m.do(ctx, progressTimeouts, func(ctx context.Context, p *process) error { return p.replica.Fence(ctx) })
		s, _ := m.status(ctx)
		floor = max(floor, s.Commands)
		if err != nil || !s.Fenced {
			w.violate("operations complete", "Fence has returned %v on %s, whose state is: %s", err, m, s.State)
		}
	}
	for _, m := range survivors {
		b, err := m.backUp(ctx)
		if err != nil {
			w.violate("operations complete", "Backup has failed on the fenced %s: %v", m, err)
		}
		b.floor = floor
		if best == nil || cmp.Or(cmp.Compare(b.Term, best.Term), cmp.Compare(b.Index, best.Index)) > 0 {
			best = b
		}
	}
	best.uncommitted = w.traits.Log
	return best
}

func (w *world) restore(ctx context.Context, r *rand.Rand, b *backup) {
	for _, m := range w.members {
		m.kill(ctx)
	}
	w.logf("the operator restores the backup of index %d", b.Index)
	w.found(ctx, r, b)
	firstNew := len(w.commands)
	w.burst(ctx, r, 1, 0, w.Timeout)
	for _, c := range w.commands[firstNew:] {
		if e, applied := w.applied[c.id]; applied && e.index <= b.source.last() {
			w.violate("equal history", "the restored cluster has applied %s, and the old one had reached index %d", e, b.source.last())
		}
	}
	w.Reach(pathRestored)
	if b.unapplied && ctx.Err() == nil {
		if got, want := w.stateAt(b.floor), b.source.stateAt(b.floor); *got != *want {
			w.violate("nothing is lost", "the log entries of the backup have led to the state %v, and command %d had led to %v", *got, b.floor, *want)
		}
	}
}

// judgeRestored takes the first state of a restored cluster, which follows an index.
func (w *world) judgeRestored(m *member, index uint64, state digest) {
	b := m.cluster.from
	if raised := index > b.source.last(); raised { // so it no longer tells where the backup ends
		if _, known := b.source.explain(read{floor: b.floor, state: state}); !known && b.source.first != nil {
			w.violate("nothing is lost", "%s is restored with the state %v, which no command from %d on had led to", m, state, b.floor)
		}
		return
	}
	b.unapplied = b.uncommitted && index < b.floor
	if !b.uncommitted && index < b.floor {
		w.violate("nothing is lost", "%s is restored up to index %d, and the backup must reach %d", m, index, b.floor)
	}
	if want := b.source.stateAt(index); want != nil && *want != state {
		w.violate("nothing is lost", "%s is restored with the state %v, and command %d had led to %v", m, state, index, *want)
	}
}
