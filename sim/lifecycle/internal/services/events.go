package services

import (
	"context"
	"math/rand/v2"
	"time"
)

// event is something that happens to a cluster and ends by itself.
type event struct {
	name      string
	weight    int
	operation bool // the operator does one at a time
	run       func(context.Context, *rand.Rand)
}

func weightIf(possible bool, weight int) int {
	if possible {
		return weight
	}
	return 0
}

func (w *world) events() []event {
	return []event{
		{"crash", 4, false, w.onMember(w.crash)},
		{"outage", 2, false, w.outage},
		{"restart", 3, false, w.onMember(w.restart)},
		{"long absence", 4, false, w.onMember(w.absence)},
		{"pause", 2, false, w.onMember(w.pause)},
		{"stalled disk", 2, false, w.onMember(w.stallDisk)},
		{"failing disk", 1, false, w.onMember(w.failDisk)},
		{"hanging Apply", 2, false, w.onMember(w.hang)},
		{"wrong clock", 3, false, w.onMember(w.moveClock)},
		{"partition", 4, false, w.partition},
		{"broken link", 3, false, w.onMember(w.breakLink)},
		{"slow uplink", 2, false, w.onMember(w.throttle)},
		{"filling disks", 4, false, w.fillDisks},
		{"overload", 2, false, w.overload},
		{"snapshot", 1, false, w.snapshot},
		{"leadership transfer", weightIf(w.traits.Log, 2), false, w.transfer},
		{"twins", weightIf(w.traits.Byzantine, 3), true, w.twins},
		{"change of members", 6, true, w.changeMembers},
		{"lost disk", 2, true, w.loseDisk},
		{"upgrade", weightIf(len(w.releases) > 1, 6), true, w.upgrade},
		{"newer rules", weightIf(w.OldRules, 6), true, w.switchRules},
		{"backup", 2, false, w.backUp},
		{"divergence", weightIf((w.Canonical || w.traits.Byzantine) && w.Timeout >= time.Second, 2), false, w.diverge},
		{"lost quorum", 1, false, w.loseQuorum},
	}
}

// happen draws an event and runs it.
func (w *world) happen(ctx context.Context, number int, r *rand.Rand) {
	var urn []event
	for _, e := range w.events() {
		for range e.weight {
			urn = append(urn, e)
		}
	}
	e := pick(r, urn...)
	if w.hasLiars && number%(2*eventsMax) == 0 { // the first of every other episode
		e = event{name: "liar", operation: true, run: w.lie}
	}
	w.sleep(ctx, w.between(r, 1, 8))
	if e.operation {
		for w.operating && w.sleep(ctx, w.Timeout) {
		}
		w.operating = true
		defer func() { w.operating = false }()
	}
	if ctx.Err() == nil {
		w.logf("event %d: %s", number, e.name)
		e.run(ctx, r)
		w.logf("event %d is over", number)
	}
}

// onMember returns the event in which a fault befalls one member.
func (w *world) onMember(fault func(context.Context, *rand.Rand, *member)) func(context.Context, *rand.Rand) {
	return func(ctx context.Context, r *rand.Rand) {
		if m := w.choose(ctx, r); m != nil {
			defer w.claim(ctx, m)()
			fault(ctx, r, m)
		}
	}
}

// duration returns how long a fault lasts. Some outlast the bound on progress.
func (w *world) duration(r *rand.Rand) time.Duration {
	return pick(r, w.between(r, 0, 3), w.between(r, 3, 15), w.between(r, progressTimeouts+10, progressTimeouts+20)).Round(time.Millisecond)
}
