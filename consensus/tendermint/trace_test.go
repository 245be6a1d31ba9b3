package tendermint

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/follow"
)

// Traces with the variables of TendermintAcc, the TLA+ specification that Apalache checks. In the second one a validator decides by its own precommit and a faulty one's.
func TestTraces(t *testing.T) {
	w := newWorld(Bounds{Rounds: 1, Values: 1, Proposes: -1})
	require.NoError(t, follow.Follow(w, accTrace(t, "agreement"), asAcc, 2))
	err := follow.Follow(w, accTrace(t, "lonely_decision"), asAcc, 2)
	var d *follow.Deviation
	require.ErrorAs(t, err, &d)
	require.Equal(t, 4, d.At)
	require.ErrorContains(t, err, "L49 decide is blocked by: 2f+1 PRECOMMIT(h,r',v)")
}

func accTrace(t *testing.T, name string) []follow.State {
	f, err := os.Open("testdata/traces/" + name + ".itf.json")
	require.NoError(t, err)
	defer func() { require.NoError(t, f.Close()) }()
	trace, err := follow.ReadITF(f)
	require.NoError(t, err)
	return trace
}

func asAcc(tx *rule.Tx, ms []*machine, s follow.State) error {
	value := func(v Value) string {
		if v == (Value{}) {
			return "None"
		}
		return fmt.Sprint("v", v[0]-1)
	}
	steps := map[step]string{done: "DECIDED", propose: "PROPOSE", prevote: "PREVOTE", precommit: "PRECOMMIT"}
	for i, m := range ms {
		who, lock := fmt.Sprint("c", i+1), m.locked.Get(tx)
		for name, got := range map[string]any{
			"round": int64(m.round.Get(tx)), "step": steps[m.step.Get(tx)], "lockedValue": value(lock.Value), "lockedRound": int64(lock.Round),
			"decision": value(m.decided.Get(tx)),
		} {
			if want, err := follow.At[any](s, name, who); err != nil || got != want {
				return fmt.Errorf("%s of %s is %v, not %v", name, who, got, want)
			}
		}
	}
	return nil
}
