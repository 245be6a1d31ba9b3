package chains

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/sim/lifecycle/internal/trial"
)

// mode is what sets the subjects of one protocol apart.
type mode struct {
	hasGuests  bool
	hasLiars   bool
	comparison *comparison // if set, the run follows the script
	isControl  bool
}

// peersSubject compares three of four runs with a control. The others have the usual episodes beside guests.
func (l Ledger) peersSubject(p protocol) trial.Subject {
	return trial.Subject{Name: l.Releases[0].Name + "/peers/" + p.Name, TakesTurns: true, Run: func(ctx context.Context, t *trial.Trial) error {
		if t.Seed%4 == 3 {
			return l.runVaried(ctx, t, p, mode{hasGuests: true})
		}
		c := new(comparison)
		t.Then(func(ctx context.Context, t *trial.Trial) error {
			t.Logf(ctx, "the same run follows with peers that misbehave")
			return l.runVaried(ctx, t, p, mode{hasGuests: true, comparison: c})
		})
		t.Logf(ctx, "this is the control, in which all peers behave")
		return l.runVaried(ctx, t, p, mode{hasGuests: true, comparison: c, isControl: true})
	}}
}

func (l Ledger) liarSubject(p protocol) trial.Subject {
	return trial.Subject{
		Name: l.Releases[0].Name + "/liar/" + p.Name, Paths: l.liarPaths(p), TakesTurns: true,
		Run: func(ctx context.Context, t *trial.Trial) error { return l.runVaried(ctx, t, p, mode{hasLiars: true}) },
	}
}

// drawMode adapts the options to the mode.
func (w *network) drawMode() {
	if w.hasGuests {
		w.guestCount = pick(w.Rand("guests"), 2, 2, 2, 3, 3, 4, 8)
	}
	if w.comparison != nil {
		w.drawScript(w.Rand("script"))
		w.drawSeats(w.Rand("seats"))
	}
	if w.hasLiars {
		w.drawForLiars(w.Rand("liars"))
	}
}

// drawScript makes a small network that prunes early, and in which nodes return without an operator.
func (w *network) drawScript(r *rand.Rand) {
	w.validators = w.protocol.fewestTolerant()
	w.weights = nil
	w.sparse = false
	w.slot = time.Second
	w.idle = 0
	w.interval = 0
	w.retain = 8
	w.snapshotEvery = 4
	w.archive = -1
	w.trustPeriod = 0
	w.retryMax = time.Second
	if !w.protocol.Traits.Forks {
		w.depth = 4
		w.timeout = w.slot
	}
	w.fullNodes = 1
	w.topology = pick(r, mesh, relays, relays, sentries)
	if w.topology != mesh {
		w.fullNodes += sentryCount
	} else if !w.protocol.Traits.Log && r.IntN(2) == 0 {
		w.faultySource = true
		w.guestCount = 0
	}
}

// drawForLiars makes a network that tolerates a liar, and in which keys of weight 1 have no say. One validator
// is light, since an unfair choice of leaders hits it first.
func (w *network) drawForLiars(r *rand.Rand) {
	w.validators = w.protocol.fewestTolerant() + 1
	w.fullNodes = 0
	w.weights = []uint64{160}
	for len(w.weights) < w.validators {
		w.weights = append(w.weights, 480+r.Uint64N(40))
	}
	w.oldRules = w.protocol.Traits.Version > 0 && r.IntN(3) == 0
	w.signerLatency = 0
	if r.IntN(3) == 0 {
		w.bodyBytes = chain.BodyBytesMax - 16<<10 // a ledger adds to the transactions
		w.pending = 0
	}
	if !w.protocol.Traits.Forks && r.IntN(2) == 0 {
		w.idle = w.timeouts(4 * ageTimeouts)
	}
}
