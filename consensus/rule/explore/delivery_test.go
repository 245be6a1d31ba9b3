package explore_test

import (
	"testing"

	"github.com/synodkit/synod/consensus/rule"
)

func on[M any](do func(*rule.Tx, *gadget)) rule.Rule[*gadget] {
	return rule.On("receive", func(*rule.Tx, *gadget, M) bool { return true }, func(tx *rule.Tx, g *gadget, _ M) { do(tx, g) })
}

func sends(to rule.Peer, bodies ...any) func(*rule.Tx, *gadget) {
	return func(tx *rule.Tx, _ *gadget) {
		for _, body := range bodies {
			tx.Send(to, body)
		}
	}
}

func count(tx *rule.Tx, g *gadget) { g.vars[1].Set(tx, min(g.vars[1].Get(tx)+1, 9)) }

func counted(n int8) func(*rule.Tx, *gadget) bool {
	return func(tx *rule.Tx, g *gadget) bool { return tx.Given("counted", g.vars[1].Get(tx) == n) }
}

func TestOnceDeliversEachCopyToEachReceiver(t *testing.T) {
	twice := gadgets(stage(2, 0, anyTime, sends(rule.All, note{}, note{})), on[note](count))
	twice.Peers, twice.Once = []rule.Peer{0, 1, 2}, true
	unsynced := twice
	unsynced.Unsynced = true
	unsynced.Table.New = func(s *rule.Space) *gadget {
		return &gadget{self: s.Self(), fired: rule.Durable(s, "fired", uint8(0)), vars: [2]*rule.Var[int8]{1: rule.Durable(s, "n", int8(0))}}
	}
	fromHost := gadgets(on[note](count))
	fromHost.Moves = []rule.Rule[[]*gadget]{rule.Upon("ask", func(tx *rule.Tx, gs []*gadget) bool { return tx.Given("once", gs[0].fired.Get(tx) == 0) },
		func(tx *rule.Tx, gs []*gadget) {
			gs[0].fired.Set(tx, 1)
			tx.Inject(rule.Host, rule.All, note{})
			tx.Inject(rule.Host, rule.All, note{})
		})}
	for _, w := range []rule.World[*gadget]{twice, unsynced, fromHost} {
		for received, want := range map[int8]error{4: errFlagged, 5: nil} {
			w.Invariant = func(tx *rule.Tx, gs []*gadget) error {
				if gs[0].vars[1].Get(tx)+gs[1].vars[1].Get(tx) == received {
					return errFlagged
				}
				return nil
			}
			requireOutcome(t, want, w)
		}
	}
}

func TestOnceLosesNoneOfManyCopies(t *testing.T) {
	n := note{}
	w := gadgets(stage(1, 0, anyTime, sends(0, n, n, n, n, n, n, n)), on[note](count), stage(0, 0, counted(7), flag))
	w.Once = true
	requireOutcome(t, errFlagged, w)
}

func TestTurnsTakeBatches(t *testing.T) {
	reset := rule.Upon("reset", counted(1), func(tx *rule.Tx, g *gadget) { g.vars[1].Set(tx, 0) })
	send := stage(1, 0, anyTime, sends(0, note{}))
	for _, w := range []rule.World[*gadget]{
		gadgets(send, on[note](count), reset, stage(0, 0, counted(2), flag)),
		gadgets(send, on[note](count), stage(0, 0, counted(1), flag), stage(0, 0, anyTime, nothing)), // in the first turn
	} {
		w.Turns = true
		requireOutcome(t, errFlagged, w)
		w.Unbatched = true
		requireOutcome(t, nil, w)
	}

	w := gadgets(send, on[note](flag), rule.Upon("unflag", func(tx *rule.Tx, g *gadget) bool { return tx.Given("flagged", g.vars[0].Get(tx) != 0) },
		func(tx *rule.Tx, g *gadget) { g.vars[0].Set(tx, 0) }))
	w.Turns = true
	requireOutcome(t, nil, w) // the middle of a turn is not judged
}
