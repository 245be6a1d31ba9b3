package event

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

func TestLineKeepsItsOrderWhoeverLeaves(t *testing.T) {
	ctx, random, l := t.Context(), rand.New(rand.NewPCG(1, 2)), newLine[int]()
	var want []*offer[int]
	for step := range 2000 {
		if i := random.IntN(5); i < len(want) {
			i = random.IntN(len(want))
			surely(ctx, want[i].leave)
			want = slices.Delete(want, i, i+1)
		} else if random.IntN(2) == 0 {
			o, alone := &offer[int]{owner: newToken(), value: step}, false
			surely(ctx, func(tx *stm.Tx) { alone = l.join(tx, o) })
			require.Equal(t, len(want) == 0, alone)
			want = append(want, o)
		}
		o := l.first.Load(ctx)
		for _, next := range want {
			require.Same(t, next, o, "step %d", step)
			o = o.behind.Load(ctx)
		}
		require.Nil(t, o, "step %d", step)
	}
}
