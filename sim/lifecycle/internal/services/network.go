package services

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/synodkit/synod/internal/harness/simcluster"
	"github.com/synodkit/synod/service"
)

// sever breaks the links between two sides, until heal is called. Clients still reach both.
func (w *world) sever(ctx context.Context, side, others []*member, how simcluster.LinkFailure) (heal func()) {
	w.logf("the links between %v and %v %s", side, others, how)
	fault := w.links.Sever(endpoints(side), endpoints(others), how)
	w.must(ctx, fault.Inject(ctx))
	return func() { w.must(ctx, fault.Undo(ctx)) }
}

func endpoints(members []*member) (all []service.ID) {
	for _, m := range members {
		all = append(all, m.Address())
	}
	return all
}

func (w *world) others(side ...*member) []*member {
	return those(w.members, func(m *member) bool { return !slices.Contains(side, m) })
}

func (w *world) partition(ctx context.Context, r *rand.Rand) {
	var side []*member
	for range 1 + r.IntN(max(len(w.members)/2, 1)) {
		if m := w.choose(ctx, r); m != nil {
			defer w.claim(ctx, m)()
			side = append(side, m)
		}
	}
	from, to := side, w.others(side...)
	if oneIn(r, 2) {
		from, to = to, from
	}
	heal := w.sever(ctx, from, to, pick(r, simcluster.Refusing, simcluster.Silent, simcluster.OneWay))
	w.sleep(ctx, w.duration(r))
	heal()
}

// throttle lets a member send only a few commands per timeout.
func (w *world) throttle(ctx context.Context, r *rand.Rand, m *member) {
	defer w.suspendPromise()() // a slow leader is not replaced
	rate := max(int(float64(w.Reserve/pick(r, 16, 64))/w.Timeout.Seconds()), 1)
	w.logf("%s sends %d bytes per second", m, rate)
	w.must(ctx, simcluster.Throttle(w.net, m.Address(), rate).For(ctx, w.duration(r)))
}

// breakLink cuts a member off from one other, often the leader. A log's member then relays its requests.
func (w *world) breakLink(ctx context.Context, r *rand.Rand, m *member) {
	others := w.others(m)
	if len(others) == 0 {
		return
	}
	other := pick(r, others...)
	if leader := w.leader(ctx); leader != nil && leader != m && oneIn(r, 2) {
		other = leader
	}
	heal := w.sever(ctx, []*member{m}, []*member{other}, pick(r, simcluster.Refusing, simcluster.Silent))
	m.relayed = w.traits.Log && w.alone && w.spare() > 0
	w.sleep(ctx, w.duration(r))
	m.relayed = false
	heal()
}
