package services

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/synodkit/synod/service"
)

// The ways in which a link fails.
const (
	refusing = "refuse connections"
	silent   = "go silent"
	oneWay   = "go silent in one direction"
)

// sever breaks the links between two sides, until heal is called. Clients still reach both.
func (w *world) sever(ctx context.Context, side, others []*member, how string) (heal func()) {
	w.logf("the links between %v and %v %s", side, others, how)
	change := func(by int) {
		for _, a := range side {
			for _, b := range others {
				if how == refusing {
					w.cut[link(a.id, b.id)] += by
					w.must(ctx, w.net.Cut(ctx, a.id, b.id))
					continue
				}
				if w.clog(ctx, a.address, b.address, by); how == silent {
					w.clog(ctx, b.address, a.address, by)
				}
			}
		}
	}
	change(1)
	return func() { change(-1) }
}

func (w *world) clog(ctx context.Context, from, to service.ID, by int) {
	way := [2]service.ID{from, to}
	if w.clogged[way] += by; w.clogged[way] > 0 {
		w.must(ctx, w.net.Clog(ctx, from, to))
	} else {
		w.must(ctx, w.net.Unclog(ctx, from, to))
	}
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
	heal := w.sever(ctx, from, to, pick(r, refusing, silent, oneWay))
	w.sleep(ctx, w.duration(r))
	heal()
}

// throttle lets a member send only a few commands per timeout.
func (w *world) throttle(ctx context.Context, r *rand.Rand, m *member) {
	defer w.suspendPromise()() // a slow leader is not replaced
	rate := max(int(float64(w.Reserve/pick(r, 16, 64))/w.Timeout.Seconds()), 1)
	w.logf("%s sends %d bytes per second", m, rate)
	w.must(ctx, w.net.Throttle(ctx, m.address, rate))
	w.sleep(ctx, w.duration(r))
	w.must(ctx, w.net.Throttle(ctx, m.address, 0))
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
	heal := w.sever(ctx, []*member{m}, []*member{other}, pick(r, refusing, silent))
	m.relayed = w.traits.Log && w.alone && w.spare() > 0
	w.sleep(ctx, w.duration(r))
	m.relayed = false
	heal()
}
