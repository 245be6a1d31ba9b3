package services

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
)

// fillDisks lets other programs take most of the disks of one member or of all, while clients write
// more than is left. The operator then enlarges the disks.
func (w *world) fillDisks(ctx context.Context, r *rand.Rand) {
	defer w.suspendPromise()()
	struck := w.members
	if oneIn(r, 2) {
		struck = []*member{pick(r, w.members...)}
	}
	struck = those(struck, func(m *member) bool { return m.running() != nil && m.disks[0].limit == 0 })
	free := w.Reserve * pick(r, 2, 3, 5, 8) / 4
	w.logf("other programs leave %d kB on the disks of %v", free>>10, struck)
	for _, m := range struck {
		for _, d := range m.disks {
			d.limit = d.used() + free + m.process.unwritten()
		}
	}
	w.burst(ctx, r, 40, w.Reserve/16, w.between(r, 10, 30))
	for _, m := range struck {
		w.judgeWarning(ctx, m)
		if s, _ := m.status(ctx); strings.Contains(s.State, "has stopped following") {
			w.Reach(pathPaused)
		}
	}
	w.judgeQuorumWithRoom(ctx, r, struck)
	w.logf("the operator enlarges the disks of %v", struck)
	for _, m := range struck {
		for _, d := range m.disks {
			d.judge()
			d.limit = 0
		}
	}
}

// unwritten bounds what a Durable machine has accepted and not yet written. No reserve can protect
// that against another program.
func (p *process) unwritten() int {
	if !p.durable {
		return 0
	}
	return p.member.cluster.peak + 256*len(p.member.cluster.entries)
}

// judgeWarning objects if a member stays within its reserve and does not say so.
func (w *world) judgeWarning(ctx context.Context, m *member) {
	told := func() bool {
		s, _ := m.status(ctx)
		return m.disks[0].limit-m.disks[0].used() >= w.Reserve ||
			slices.ContainsFunc(s.Warnings, func(warning string) bool { return strings.Contains(warning, service.ErrNoSpace.Error()) })
	}
	if w.alone && !w.eventually(ctx, progressTimeouts, told) {
		w.stuck(ctx, "status is true", "%s has less than its reserve left, and no warning", m)
	}
}

// judgeQuorumWithRoom objects if full disks stop the writes, although the other voters are a quorum.
func (w *world) judgeQuorumWithRoom(ctx context.Context, r *rand.Rand, full []*member) {
	if !w.alone || len(those(full, func(m *member) bool { return !m.learner })) > w.spare() {
		return
	}
	w.withClient(ctx, r, func(ctx context.Context, c *client) {
		var err error
		written := w.eventually(ctx, progressTimeouts, func() bool {
			for range 8 { // a single command may be a deletion, which full disks admit too
				err = c.write(ctx, callTimeouts, 0)
				if err != nil {
					return false
				}
			}
			return true
		})
		if !written {
			w.stuck(ctx, "commands complete", "only %v lack space, and writes have failed for %d timeouts: %v", full, progressTimeouts, err)
		}
		w.logf("a quorum with room accepts writes")
	})
}

// overload slows Apply down, and offers three times what it can do. A few single calls come first, from
// which the members learn the new cost. Under load a call waits for the block in progress and then for its
// own, and the required goodput makes each half as long again. So goodput is not judged if a single call
// needs a third of the deadline, as under Snowman with many polls in a row.
func (w *world) overload(ctx context.Context, r *rand.Rand) {
	const first, calls, deadline = 8, 180, 4
	defer w.suspendPromise()()
	w.applyTime = w.Timeout / 5
	interval, before, answered := w.applyTime/3, len(w.entries), 0
	fastest := deadline * w.Timeout
	w.withClient(ctx, r, func(ctx context.Context, c *client) {
		for range first {
			began := w.now()
			_ = c.write(ctx, deadline, 0) // another event may make it fail
			fastest = min(fastest, w.now().Sub(began))
		}
		w.together(ctx, func(ctx context.Context, s *registry.Scope) {
			for i := 0; i < calls && w.sleep(ctx, interval); i++ {
				spawn(s, func(ctx context.Context) {
					if c.write(ctx, deadline, 0) == nil {
						answered++
					}
				})
			}
		})
	})
	w.applyTime = 0
	w.logf("%d of %d calls were answered in time, and %d commands applied", answered, calls, len(w.entries)-before)
	if least := calls / 3 / 3; w.alone && fastest < deadline*w.Timeout/3 && answered < least {
		w.violate("goodput", "at three times capacity %d calls were answered in time, minimum is %d, a third of the capacity", answered, least)
	}
}
