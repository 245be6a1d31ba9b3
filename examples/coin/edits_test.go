package coin

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestEditsGiveTheRootOfTheDefinition(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s State
		model := table{}
		for range 4 {
			before, old := s, maps.Clone(model)
			s = s.beginEdits()
			for _, a := range rapid.SliceOfN(rapid.SampledFrom(crowd), 0, 60).Draw(t, "credited") {
				s, model[a] = s.credit(a, 1), Account{Balance: model[a].Balance + 1}
				require.Equal(t, model[a], s.Account(a))
			}
			s = s.endEdits().follow(before)
			require.Equal(t, naiveRoot(model, 0), s.Root())
			require.Equal(t, old, contentOf(before.trie()), "the parent state is unchanged")
		}
	})
}

func TestBlocksAgreeWithSingleChecks(t *testing.T) {
	l, initial := ledgerOf(t, 20, 20, 20)
	rapid.Check(t, func(rt *rapid.T) {
		var offered, valid []Transfer
		want, key := initial, rapid.IntRange(0, 4)
		for range rapid.IntRange(0, 12).Draw(rt, "transfers") {
			x := l.pay(key.Draw(rt, "from"), key.Draw(rt, "to"), rapid.Uint64Range(0, 25).Draw(rt, "amount"), rapid.Uint64Range(0, 1).Draw(rt, "nonce"))
			offered = append(offered, x)
			if next, err := l.Check(want, x); err == nil {
				want, valid = next, append(valid, x)
			}
		}
		want = want.settle(l.Leader(1))
		body := l.Body(initial, 1, offered)
		require.Equal(rt, rawBody(want.Root(), valid...), body)
		got, err := l.Apply(initial, blockOf(t, 1, body))
		require.NoError(rt, err)

		got.credit(addressOf(0), 1)
		require.Equal(rt, want.Account(addressOf(0)), got.Account(addressOf(0)), "the result of Apply is immutable")
	})
}
