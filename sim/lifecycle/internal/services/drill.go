package services

import (
	"context"
	"math/rand/v2"
)

// drill stops a member, and tries its backup with its key and address, which the manual advises against.
// Another member may restart meanwhile. The cluster must be whole again once the first is back.
func (w *world) drill(ctx context.Context, r *rand.Rand) {
	m := pick(r, w.members...)
	b, err := m.backUp(ctx)
	if err != nil {
		w.stuck(ctx, "operations complete", "Backup has failed on %s: %v", m, err)
		return
	}
	release := w.claim(ctx, m)
	m.stop(ctx)
	trial := w.newMemberWithKey(ctx, r, m.key)
	trial.cluster = &cluster{name: "drill", history: newHistory(b, w.releases[w.release].version)}
	trial.peers = []string{string(m.id)}
	trial.backup = b
	w.logf("the operator tries the backup as %s, in place of %s", trial, m)
	trial.start(ctx)
	w.sleep(ctx, w.between(r, 5, 15))
	for _, other := range w.others(m) {
		if s, _ := other.status(ctx); s.Fenced && w.spare() > 0 {
			w.violate("members keep running", "a drill has stopped %s: %s", other, s.State)
		}
	}
	if others := w.others(m); len(others) > 0 && oneIn(r, 2) {
		other := pick(r, others...)
		w.takeDown(ctx, r, other)
		w.bringBack(ctx, other)
		w.sleep(ctx, w.between(r, 2, 8))
	}
	trial.kill(ctx)
	w.bringBack(ctx, m)
	release()
	w.settle(ctx)
	w.Reach(pathDrill)
}
