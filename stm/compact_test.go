package stm

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadSetGrowsWithDistinctVars(t *testing.T) {
	for _, n := range []int{1, 100, 3 * compactReadsFrom} {
		vars := make([]Var[int], n)
		once, out, runs := NewVar(0), NewVar(0), 0
		require.NoError(t, Do(bg, func(tx *Tx) error {
			for i := range 200_000 {
				vars[i%n].Get(tx)
				if i == 1000 {
					out.Set(tx, once.Get(tx))
				}
			}
			require.LessOrEqual(t, cap(tx.rs), max(2*compactReadsFrom, 4*(n+1)))
			if runs++; runs == 1 {
				provoke(t, once)
			}
			return nil
		}))
		require.Equal(t, 1, out.Load(bg), "a read from before the compaction is still validated")
	}
}

func TestUndoLogGrowsWithDistinctVars(t *testing.T) {
	for name, run := range map[string]func(*Tx, func(*Tx) error) error{
		"in one branch":    func(tx *Tx, f func(*Tx) error) error { return f(tx) },
		"in many branches": Try,
	} {
		a, b := NewVar(0), NewVar(0)
		var nest func(tx *Tx, depth int)
		nest = func(tx *Tx, depth int) {
			for range 2000 {
				_ = run(tx, add(a, 1))
				if depth > 0 {
					_ = run(tx, add(b, 1))
				}
			}
			require.Less(t, len(tx.undo), (depth+2)*undoSlack, name)
			if depth < 3 {
				_ = Try(tx, func(tx *Tx) error { nest(tx, depth+1); return errBoom })
			}
			require.Equal(t, []int{2000 * (depth + 1), 2000 * depth}, []int{a.Get(tx), b.Get(tx)}, name)
		}
		require.NoError(t, Do(bg, func(tx *Tx) error { nest(tx, 0); return nil }))
	}
}

func TestReadSetOfAnySizeIsForgotten(t *testing.T) {
	for _, n := range []int{1, 8, 9, readsInside + 1, 1000} {
		tx := newTx()
		tx.begin()
		for range n {
			NewVar(0).Get(tx)
		}
		tx.restReads()
		for i, r := range tx.rs[:cap(tx.rs)] {
			require.Nil(t, r.c, "entry %d of %d", i, n)
		}
	}
}

func TestFullReadSetOfRepeatsIsCompactedInPlace(t *testing.T) {
	v, tx := NewVar(0), newTx()
	tx.rs = make([]read, 0, compactReadsFrom)
	tx.begin()
	for range compactReadsFrom + 1 {
		v.Get(tx)
	}
	require.Len(t, tx.rs, 2)
	require.Equal(t, compactReadsFrom, cap(tx.rs))
}

func TestHalfIsNotMostlyDistinct(t *testing.T) {
	cores := make([]core, 16)
	for distinct, want := range map[int]bool{len(cores) / 2: false, len(cores): true} {
		var rs []read
		for i := range cores {
			rs = append(rs, read{c: &cores[i%distinct]})
		}
		require.Equal(t, want, mostlyDistinct(rs))
	}
}

// A compaction visits every write of the enclosing branches, so it must not follow each Set.
func TestUndoLogIsCompactedOnlyBeyondItsSlack(t *testing.T) {
	v, tx := NewVar(0), newTx()
	tx.begin()
	v.Set(tx, 0)
	tx.save()
	const longest = 2 + undoSlack
	for i := range longest {
		v.Set(tx, i)
	}
	require.Len(t, tx.undo, longest)
	v.Set(tx, 0)
	require.Len(t, tx.undo, 1)
}
