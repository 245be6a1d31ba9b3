package explore_test

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
)

// If a crash forgets "fired", the process sends one message more than the model has room for.
func TestLimitOfTheModelDoesNotShowThatACellIsNeeded(t *testing.T) {
	w := gadgets(on[note](nothing), stage(0, 0, anyTime, func(tx *rule.Tx, g *gadget) {
		count(tx, g)
		tx.Send(0, note{g.vars[1].Get(tx)})
	}))
	w.Table.New = func(s *rule.Space) *gadget {
		return &gadget{fired: rule.Durable(s, "fired", uint8(0)),
			vars: [2]*rule.Var[int8]{rule.Volatile(s, "flag", int8(0)), rule.History(s, "sent", int8(0))}}
	}
	w.Peers, w.Crashes, w.MessagesMax = []rule.Peer{0}, 1, 1
	strict := explore.Assurance[*gadget]{Strict: true, Worlds: []explore.Named[*gadget]{{Name: "crash", World: w}}}
	require.ErrorContains(t, strict.Run(t.Context(), io.Discard, ""), "nothing breaks if a crash loses fired")

	w.Forget = "fired"
	forgotten := explore.Assurance[*gadget]{Forgotten: []explore.Named[*gadget]{{Name: "amnesia", World: w}}}
	err := forgotten.Forget(t.Context(), io.Discard)
	require.ErrorIs(t, err, explore.ErrNotAssured)
	require.ErrorContains(t, err, "MessagesMax")
}
