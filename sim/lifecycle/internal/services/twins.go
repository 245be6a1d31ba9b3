package services

import (
	"context"
	"math/rand/v2"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/harness/simcluster"
)

// byzantineMax returns how many voters may lie.
func (w *world) byzantineMax() int {
	return int(w.traits.WitnessWeight(consensus.Weight(len(w.voters())))) - 1
}

// twins runs a copy of a voter's directory beside it. Each talks to a part of the others, so together
// they propose and vote twice. The operator then replaces the member.
func (w *world) twins(ctx context.Context, r *rand.Rand) {
	m := w.choose(ctx, r)
	if m == nil || m.learner || min(w.byzantineMax(), w.spare()) < 1 {
		return
	}
	defer w.claim(ctx, m)()
	m.byzantine = true
	m.kill(ctx)
	twin := w.newMember(ctx, r)
	twin.key, twin.id, twin.peers, twin.join, twin.backup = m.key, m.id, m.peers, m.join, m.backup
	twin.Disks = m.CopyDisks(ctx)
	w.logf("%s runs a copy of the directory of %s", twin, m)
	m.mayStop, twin.mayStop = true, true // either may notice votes that it has not cast
	m.start(ctx)
	twin.start(ctx)
	for range 2 + r.IntN(2) {
		var mine []*member
		for _, other := range w.others(m) {
			if oneIn(r, 2) {
				mine = append(mine, other)
			}
		}
		heal := w.sever(ctx, []*member{m}, w.others(append(mine, m)...), simcluster.Silent)
		healTwin := w.sever(ctx, []*member{twin}, mine, simcluster.Silent)
		w.burst(ctx, r, 4, 0, w.timeouts(10))
		w.sleep(ctx, w.between(r, 1, 4))
		heal()
		healTwin()
	}
	twin.kill(ctx)
	m.kill(ctx)
	w.replace(ctx, r, m)
}
