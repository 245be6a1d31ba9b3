package chains

import (
	"cmp"
	"context"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/simcluster"
	"github.com/synodkit/synod/p2p"
)

// The events of this file are the faults of processes, clocks and links.

func anyMember(*member) bool { return true }

// faultSlots returns how long a fault lasts. A fork that is final by depth must stay shallower than that.
func (w *network) faultSlots(r *rand.Rand) int {
	if w.protocol.byDepth() {
		return 1 + r.IntN(w.depth/2)
	}
	return 1 + r.IntN(pick(r, 4, 15, 40))
}

func (w *network) crash(ctx context.Context, r *rand.Rand) error {
	m := w.claim(r, anyMember)
	if m == nil {
		return nil
	}
	defer m.unclaim()
	for again := true; again; again = r.IntN(3) == 0 {
		how, slots := drawEnding(r), w.faultSlots(r)
		w.Logf(ctx, "%s %s, and stays down for %d slots", m.name, how, slots)
		err := cmp.Or(w.takeDown(ctx, m, how), w.sleep(ctx, slots))
		if err != nil || m.lost {
			return err
		}
		if err := cmp.Or(w.start(ctx, m), env.Sleep(ctx, time.Duration(r.Int64N(int64(3*time.Second))))); err != nil {
			return err
		}
	}
	return nil
}

func (w *network) pause(ctx context.Context, r *rand.Rand) error {
	m := w.claim(r, (*member).answers)
	if m == nil {
		return nil
	}
	defer m.unclaim()
	slots := w.faultSlots(r)
	w.Logf(ctx, "%s is paused for %d slots", m.name, slots)
	defer func() { m.watch = watch{} }()
	return w.inject(ctx, simcluster.Pause(m.Machine), slots)
}

func (w *network) partition(ctx context.Context, r *rand.Rand) error {
	done := w.hold("partition")
	if done == nil {
		return nil
	}
	defer done()
	var side []p2p.PeerID
	var names []string
	for _, m := range w.present() {
		if r.IntN(3) == 0 {
			side, names = append(side, m.Address()), append(names, m.name)
		}
	}
	if len(side) == 0 {
		return nil
	}
	slots := w.faultSlots(r)
	w.Logf(ctx, "a partition cuts off %s for %d slots", strings.Join(names, ", "), slots)
	return w.inject(ctx, simcluster.Partition(w.net, side), slots)
}

// clog holds up what one machine sends, or what it receives, and closes no connection.
func (w *network) clog(ctx context.Context, r *rand.Rand) error {
	m := w.claim(r, anyMember)
	if m == nil {
		return nil
	}
	defer m.unclaim()
	slots, direction := w.faultSlots(r), pick(r, "from", "to")
	w.Logf(ctx, "nothing travels %s %s for %d slots", direction, m.name, slots)
	from, to := []p2p.PeerID{m.Address()}, []p2p.PeerID{}
	for _, other := range w.members {
		if other != m {
			to = append(to, other.Address())
		}
	}
	if direction == "to" {
		from, to = to, from
	}
	return w.inject(ctx, w.links.Sever(from, to, simcluster.OneWay), slots)
}

// slowLinks delays all messages by up to three slots, or narrows one uplink.
func (w *network) slowLinks(ctx context.Context, r *rand.Rand) error {
	done := w.hold("links")
	if done == nil {
		return nil
	}
	defer done()
	slots := w.faultSlots(r)
	if r.IntN(2) == 0 {
		m, rate := pick(r, w.present()...), pick(r, 4<<10, 32<<10)
		w.Logf(ctx, "%s sends only %d bytes per second for %d slots", m.name, rate, slots)
		return w.inject(ctx, simcluster.Throttle(w.net, m.Address(), rate), slots)
	}
	w.lag = w.slot * pick[time.Duration](r, 1, 4, 12) / 4
	defer func() { w.lag = 0 }()
	w.Logf(ctx, "messages take %v longer for %d slots", w.lag, slots)
	return w.sleep(ctx, slots)
}

// jumpClock sets a clock wrong. After a while the operator, or NTP, sets it right.
func (w *network) jumpClock(ctx context.Context, r *rand.Rand) error {
	m := w.claimAway(r, anyMember)
	if m == nil {
		return nil
	}
	defer m.unclaim()
	skew, slots := pick(r, 2*time.Second, 20*time.Second, 10*time.Minute, 6*time.Hour)*pick[time.Duration](r, 1, -1), w.faultSlots(r)
	restart := r.IntN(2) == 0
	if restart {
		w.Logf(ctx, "%s restarts with a clock that is off by %v for %d slots", m.name, skew, slots)
		if err := w.takeDown(ctx, m, simcluster.PowerLoss); err != nil {
			return err
		}
	} else {
		w.Logf(ctx, "the clock of %s jumps by %v for %d slots", m.name, skew, slots)
	}
	fault := simcluster.Skew(m.Node, skew)
	err := fault.Inject(ctx)
	if err == nil && restart && !m.lost {
		err = w.start(ctx, m)
	}
	return cmp.Or(err, w.sleep(ctx, slots), fault.Undo(ctx))
}

// driftClock lets a clock run fast or slow by 5%, whatever else befalls its machine, and then sets it
// right. The error stays below clockSkew.
func (w *network) driftClock(ctx context.Context, r *rand.Rand) error {
	m := pick(r, w.present()...)
	done := w.hold("clock of " + m.name)
	if done == nil {
		return nil
	}
	defer done()
	ppm, slots := pick[int64](r, -50_000, 50_000), w.faultSlots(r)
	w.Logf(ctx, "the clock of %s drifts by %d ppm for %d slots", m.name, ppm, slots)
	w.Reach(pathDrift)
	gainPerSlot := w.slot * time.Duration(ppm) / 1_000_000
	defer m.StepClock(-time.Duration(slots) * gainPerSlot)
	return w.inject(ctx, simcluster.Drift(m.Node, ppm, 0), slots)
}

// overload lets the clients send more at once than blocks and mempools hold.
func (w *network) overload(ctx context.Context, r *rand.Rand) error {
	each := pick(r, 20, 80)
	w.Logf(ctx, "three clients send %d transactions each", each)
	for _, a := range w.accounts[:3] {
		for range each {
			w.addLoad(a)
		}
	}
	return w.sleep(ctx, 5)
}

// absence keeps a machine off until its peers have pruned what it needs, if they prune.
func (w *network) absence(ctx context.Context, r *rand.Rand) error {
	m := w.claimAway(r, anyMember)
	if m == nil {
		return nil
	}
	defer m.unclaim()
	blocks := w.window() + w.protocol.decisionsKept() + 4
	w.Logf(ctx, "%s is away for %d blocks", m.name, blocks)
	if err := cmp.Or(w.takeDown(ctx, m, pick(r, stopped, simcluster.PowerLoss)), w.awaitBlocks(ctx, blocks)); err != nil || m.lost {
		return err
	}
	w.Logf(ctx, "%s returns", m.name)
	if err := w.start(ctx, m); err != nil || r.IntN(3) > 0 {
		return err
	}
	if err := env.Sleep(ctx, time.Duration(r.Int64N(int64(6*time.Second)))); err != nil {
		return err
	}
	w.Logf(ctx, "%s loses power while it catches up", m.name)
	return w.takeDown(ctx, m, simcluster.PowerLoss)
}
