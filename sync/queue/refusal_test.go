package queue_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

func TestMatchKeepsItsWritesOnlyForValuesThatItAccepts(t *testing.T) {
	for name, newQueue := range pickables() {
		t.Run(name, func(t *testing.T) {
			q, sum := newQueue(), stm.NewVar(0)
			require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
				for _, v := range []int{1, 2, 4, 8, 16} {
					if _, err := q.Put(tx, v); err != nil {
						return err
					}
				}
				addsAndMatches := func(v, wanted int) bool {
					sum.Set(tx, sum.Get(tx)+v)
					return v == wanted
				}
				q.Remove(tx, func(v int) bool { return addsAndMatches(v, 2) })
				_, err := q.TakeFirst(tx, func(v int) bool { return addsAndMatches(v, 4) })
				return err
			}))
			require.Equal(t, 2+4, sum.Load(t.Context()))
		})
	}
}
