package facts

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodkit/synod/stm"
)

// A pool is, for each urgency, the list of what was said last, within its limits.
func TestPoolAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ctx := context.Background()
		l := Limits{FactsMax: rapid.IntRange(1, 6).Draw(t, "facts"), BytesMax: rapid.IntRange(1, 30).Draw(t, "bytes")}
		p, err := NewPool(ctx, l)
		require.NoError(t, err)
		var model []said
		drop := func(f func(s said) bool) { model = slices.DeleteFunc(model, f) }
		for range rapid.IntRange(0, 40).Draw(t, "steps") {
			f := Of(make([]byte, rapid.IntRange(0, 10).Draw(t, "fact")))
			u := Urgency(rapid.IntRange(0, 2).Draw(t, "urgency"))
			if rapid.IntRange(0, 9).Draw(t, "forget") == 0 {
				useless := func(raw []byte) bool { return len(raw) < len(f.Raw) }
				drop(func(s said) bool { return useless(s.f.Raw) })
				require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { p.Forget(tx, useless); return nil }))
				continue
			}
			drop(func(s said) bool { return s.f.ID == f.ID })
			if len(f.Raw) <= l.BytesMax {
				model = append(model, said{u, f})
			}
			for facts, bytes := count(model, u); facts > l.FactsMax || bytes > l.BytesMax; facts, bytes = count(model, u) {
				first := slices.IndexFunc(model, func(s said) bool { return s.u == u })
				model = slices.Delete(model, first, first+1)
			}
			require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { p.Add(tx, u, f); return nil }))
		}
		require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
			for u := range urgencies {
				last := uint64(0)
				var has []Fact
				for n, raw := range p.From(tx, u, 0) {
					require.Greater(t, n, last)
					last = n
					has = append(has, Of(raw))
				}
				var want []Fact
				for _, s := range model {
					if s.u == u {
						want = append(want, s.f)
					}
				}
				require.Equal(t, want, has)
			}
			for n := range 11 {
				id := Of(make([]byte, n)).ID
				_, held := p.places.Get(tx).Get(id)
				require.Equal(t, slices.ContainsFunc(model, func(s said) bool { return s.f.ID == id }), held)
			}
			return nil
		}))
	})
}

type said struct {
	u Urgency
	f Fact
}

func count(model []said, u Urgency) (facts, bytes int) {
	for _, s := range model {
		if s.u == u {
			facts, bytes = facts+1, bytes+len(s.f.Raw)
		}
	}
	return facts, bytes
}

func TestOversizeFactEvictsNothing(t *testing.T) {
	ctx := context.Background()
	p, err := NewPool(ctx, Limits{BytesMax: 10})
	require.NoError(t, err)
	small, large := Of(make([]byte, 10)), Of(make([]byte, 11))
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
		p.Add(tx, Normal, small)
		p.Add(tx, Normal, large)
		require.Equal(t, 1, p.places.Get(tx).Len())
		require.True(t, p.Known(tx, small.ID))
		require.False(t, p.Known(tx, large.ID))
		return nil
	}))
}

func TestForgetKeepsTheWritesOnlyForFactsThatGo(t *testing.T) {
	pool, err := NewPool(t.Context(), Limits{})
	require.NoError(t, err)
	noted := stm.NewVar("")
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		for _, raw := range []string{"a", "b", "c"} {
			pool.Add(tx, Normal, Of([]byte(raw)))
		}
		pool.Forget(tx, func(fact []byte) bool {
			noted.Set(tx, noted.Get(tx)+string(fact))
			return string(fact) == "b"
		})
		return nil
	}))
	require.Equal(t, "b", noted.Load(t.Context()))
}
