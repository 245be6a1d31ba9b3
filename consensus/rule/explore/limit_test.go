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

// Without "once", the process sends three messages and then breaks the invariant.
func TestMutantThatExceedsALimitIsLeftToOtherModels(t *testing.T) {
	roomy := gadgets(on[note](nothing), rule.Upon("send", func(tx *rule.Tx, g *gadget) bool {
		return tx.Given("once", g.self == 0 && g.vars[1].Get(tx) == 0)
	}, func(tx *rule.Tx, g *gadget) {
		sent := g.vars[1].Get(tx) + 1
		g.vars[1].Set(tx, sent)
		tx.Send(1, note{sent})
		if sent == 3 {
			flag(tx, g)
		}
	}))
	tight := roomy
	tight.MessagesMax = 1

	score, err := explore.Mutate(tight)
	require.NoError(t, err)
	require.Len(t, score.Verdicts, 1)
	require.Equal(t, explore.Alive, score.Verdicts[0].Fate)
	require.Contains(t, score.Verdicts[0].String(), "raise MessagesMax")

	score, err = explore.Mutate(tight, roomy)
	require.NoError(t, err)
	require.Equal(t, explore.Killed, score.Verdicts[0].Fate)
	require.ErrorIs(t, score.Verdicts[0].Err, errFlagged)
}
