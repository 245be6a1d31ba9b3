package chains

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/synodkit/synod/registry"
)

// overlapping is the number of events that run at the same time. One more may follow them alone.
const overlapping = 3

// event is a fault or a change. It returns once it has ended, and leaves the repairs to the operators.
// One that does not suit the network does nothing.
type event func(w *network, ctx context.Context, r *rand.Rand) error

func drawEvent(r *rand.Rand) event {
	return pick[event](r,
		(*network).crash, (*network).crash, (*network).partition, (*network).clog, (*network).slowLinks, (*network).pause,
		(*network).stallDisk, (*network).breakDisk, (*network).fillDisk, (*network).loseDisk, (*network).jumpClock,
		(*network).overload, (*network).absence, (*network).absence, (*network).twins, (*network).faultyRelease,
		(*network).moveStake, (*network).moveStake, (*network).join, (*network).leave, (*network).upgrade, (*network).switchRules,
	)
}

// drawSolitaryEvent returns an event that needs a healthy network.
func drawSolitaryEvent(r *rand.Rand) event {
	return pick[event](r,
		(*network).outage, (*network).blackout, (*network).restoreAll, (*network).bareQuorum, (*network).bareQuorum,
		(*network).halt, (*network).olderCopy, (*network).drill,
	)
}

// live runs the episodes. The oracles judge the network after each.
func (w *network) live(ctx context.Context) error {
	switch {
	case w.comparison != nil:
		return w.followScript(ctx)
	case w.hasLiars:
		return w.liveWithLiars(ctx)
	}
	if err := w.judge(ctx); err != nil {
		return err
	}
	for episode := range w.Episodes {
		first := episode * (overlapping + 1)
		took, err := w.overlap(ctx, first)
		if took && err == nil {
			err = w.judgeEpisode(ctx, episode)
		}
		if err != nil {
			return err
		}
		if r, ok := w.Event(first + overlapping); ok {
			if err = drawSolitaryEvent(r)(w, ctx, r); err == nil {
				err = w.judge(ctx)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// overlap runs the events from a number on, and reports whether any took place.
func (w *network) overlap(ctx context.Context, first int) (took bool, err error) {
	err = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		for number := first; number < first+overlapping; number++ {
			r, ok := w.Event(number)
			if !ok {
				continue
			}
			took = true
			s.Go("event", func(ctx context.Context) error {
				e := drawEvent(r)
				if w.signerLatency > 0 && r.IntN(5) == 0 {
					e = (*network).loseSigner
				}
				if number == first && w.hasGuests {
					e = (*network).changeHabits
				}
				if number == first && w.hasLiars {
					e = (*network).lie
				}
				if err := w.sleep(ctx, r.IntN(5)); err != nil {
					return err
				}
				return e(w, ctx, r)
			})
			// Drift does little alone, so it accompanies other events.
			if r := w.Rand(fmt.Sprint("drift ", number)); r.IntN(6) == 0 {
				s.Go("drift", func(ctx context.Context) error { return w.driftClock(ctx, r) })
			}
		}
		return nil
	})
	return took, err
}

// hold reserves something that only one event may change at a time. It returns nil if that is taken.
func (w *network) hold(what string) (release func()) {
	if w.held[what] {
		return nil
	}
	w.held[what] = true
	return func() { w.held[what] = false }
}
