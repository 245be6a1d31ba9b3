package chainseltest_test

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/chainsel/chainseltest"
)

func TestOrderMayPreferLaterSlotsAndReturnAnyMagnitude(t *testing.T) {
	require.NoError(t, chainseltest.Order(order(func(a, b chain.Tip) int {
		return cmp.Or(int(a.Point.Slot)-int(b.Point.Slot), 7*chainsel.Longest{}.Compare(a, b))
	})))
	require.NoError(t, chainseltest.Order(order(func(a, b chain.Tip) int {
		return cmp.Or(cmp.Compare(a.Point.Slot, b.Point.Slot), chainsel.Longest{}.Compare(b, a))
	})), "an extension always has a later slot")
}

func TestOrderMustNotIgnoreAnyPartOfATip(t *testing.T) {
	for part, ignore := range map[string]func(*chain.Tip){
		"number": func(t *chain.Tip) { t.BlockNo = chain.BlockNo(t.Point.Slot) },
		"slot":   func(t *chain.Tip) { t.Point.Slot = 0 },
		"hash":   func(t *chain.Tip) { t.Point.Hash = chain.Hash{} },
	} {
		require.ErrorContains(t, chainseltest.Order(order(func(a, b chain.Tip) int {
			ignore(&a)
			ignore(&b)
			return chainsel.Longest{}.Compare(a, b)
		})), "equal tips alone", part)
	}
}

func TestExtensionMustBeStrictlyBetter(t *testing.T) {
	require.ErrorContains(t, chainseltest.Order(order(func(a, b chain.Tip) int {
		if a.BlockNo > 2 {
			return 0
		}
		return chainsel.Longest{}.Compare(a, b)
	})), "which it extends")
}
