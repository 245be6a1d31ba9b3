package stm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

func TestInitResetsAUsedVar(t *testing.T) {
	checkReset(t, 42, 7)
	checkReset(t, new(42), new(7))
	checkReset(t, "old", "new")
}

func checkReset[T any](t *testing.T, old, other T) {
	var zero T
	for _, want := range []T{zero, other} {
		for _, v := range []*stm.Var[T]{new(stm.Var[T]), stm.NewVar(old)} {
			v.Store(t.Context(), old)
			require.Equal(t, want, v.Init(want).Load(t.Context()))
		}
	}
}
