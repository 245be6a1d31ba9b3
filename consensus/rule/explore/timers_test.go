package explore_test

import (
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/rule"
)

func arm(tx *rule.Tx, g *gadget)          { g.timer.Arm(tx, time.Second) }
func armed(tx *rule.Tx, g *gadget) bool   { return g.timer.Armed(tx) }
func expired(tx *rule.Tx, g *gadget) bool { return g.timer.Expired(tx) }

func TestTimerPhases(t *testing.T) {
	start := stage(0, 0, anyTime, arm)
	crashing := gadgets(start, stage(0, 1, not(armed), flag))
	crashing.Crashes = 1
	for name, c := range map[string]struct {
		want error
		w    rule.World[*gadget]
	}{
		"unarmed at first":      {errFlagged, gadgets(stage(0, 0, not(armed), flag))},
		"unarmed never expires": {nil, gadgets(stage(0, 0, expired, flag))},
		"runs":                  {errFlagged, gadgets(start, stage(0, 1, not(expired), flag))},
		"expires":               {errFlagged, gadgets(start, stage(0, 1, expired, flag))},
		"stays expired":         {nil, gadgets(start, stage(0, 1, expired, nothing), stage(0, 2, not(expired), flag))},
		"stops":                 {nil, gadgets(start, stage(0, 1, anyTime, func(tx *rule.Tx, g *gadget) { g.timer.Stop(tx) }), stage(0, 2, armed, flag))},
		"unarmed after a crash": {errFlagged, crashing},
	} {
		t.Run(name, func(t *testing.T) {
			for _, c.w.Turns = range []bool{false, true} {
				c.w.UntrackedTimers = false
				requireOutcome(t, c.want, c.w)
				c.w.UntrackedTimers = true
				requireOutcome(t, errFlagged, c.w) // may be in any phase at any step
			}
		})
	}
}

func TestInvariantSeesExpiry(t *testing.T) {
	w := gadgets(stage(0, 0, anyTime, arm))
	w.Invariant = func(tx *rule.Tx, gs []*gadget) error {
		if expired(tx, gs[0]) {
			return errFlagged
		}
		return nil
	}
	requireOutcome(t, errFlagged, w)
}
