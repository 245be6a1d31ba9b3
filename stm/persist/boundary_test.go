package persist

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// seqEdges are the numbers around the end of a chunk, of a full tree of one level, and of the first
// chunk after that.
var seqEdges = []uint64{0, 1, 31, 32, 33, 1023, 1024, 1025, 1055, 1056, 1057}

func denseSeq(length uint64) Seq[uint64] {
	var s Seq[uint64]
	for n := range length {
		s = s.Append(n)
	}
	return s
}

// requireNumbers asserts that s has a value exactly at the numbers in want, each equal to its number.
func requireNumbers(t *testing.T, want []uint64, s Seq[uint64], operation string, args ...uint64) {
	t.Helper()
	require.NoError(t, s.Check(), "%s %v", operation, args)
	var got []uint64
	for n, value := range s.All() {
		if found, _ := s.Get(n); found == n && value == n {
			got = append(got, n)
		}
	}
	require.True(t, slices.Equal(want, got), "%s %v leaves %v", operation, args, got)
	require.Equal(t, len(want), s.Len(), "%s %v", operation, args)
}

func TestSeqChangesAtTheEdgesOfItsTree(t *testing.T) {
	for _, length := range seqEdges {
		s := denseSeq(length)
		all := slices.Sorted(maps.Keys(maps.Collect(s.All())))
		require.Len(t, all, int(length))
		for _, n := range seqEdges {
			if n <= length {
				requireNumbers(t, all[n:], s.Drop(n), "Drop", length, n)
				requireNumbers(t, all[:n], s.Cut(n), "Cut", length, n)
			} else {
				requireNumbers(t, append(slices.Clip(all), n), s.Set(n, n), "Set", length, n)
			}
		}
	}
}

// A tree of holes has no root, so the first value in it decides how high it is.
func TestSeqFillsAHoleAtTheEdgesOfItsTree(t *testing.T) {
	for i, last := range seqEdges {
		holes := Seq[uint64]{}.Set(last, last).Delete(last)
		for _, n := range seqEdges[:i+1] {
			requireNumbers(t, []uint64{n}, holes.Set(n, n), "Set", last, n)
		}
	}
}

func TestEmptiedSeqKeepsNoValue(t *testing.T) {
	s := denseSeq(5).Drop(2)
	require.Equal(t, NewSeq[uint64](5), s.Drop(5))
	require.Equal(t, NewSeq[uint64](2), s.Cut(2))
}

func TestSeqEndsBelowTwoToThe63(t *testing.T) {
	const last = 1<<63 - 1
	full := NewSeq[uint64](last-1).Set(last, last)
	requireNumbers(t, []uint64{last}, full, "Set")
	require.Equal(t, NewSeq[uint64](last+1), full.Drop(full.Hi()))
	require.Panics(t, func() { full.Append(0) })
	require.Panics(t, func() { NewSeq[uint64](last + 2) })
}

func TestWalkOfASeqSkipsTheChunksBeforeItsStart(t *testing.T) {
	s := denseSeq(3 * width)
	for from, want := range map[uint64]int{width - 1: 3, width: 2} {
		visited := 0
		s.root.each(s.shift, 0, span{from, s.hi}, false, func(*chunk[uint64], uint64) bool {
			visited++
			return true
		})
		require.Equal(t, want, visited, "from %d", from)
	}
}

func TestSortedFindsAndYieldsEveryByteKey(t *testing.T) {
	const keys = 3 * nodeMost
	var s Sorted[[1]byte, int]
	var want, got []int
	for i := range keys {
		s = s.Set([1]byte{byte(i)}, i)
		want = append(want, i)
	}
	for key, value := range s.All() {
		found, ok := s.Get(key)
		require.True(t, ok)
		require.Equal(t, value, found)
		got = append(got, value)
	}
	require.Equal(t, want, got)
}

// The Seq has a few values in a tree of three levels. What Drop and Cut have removed must not come back when it grows again.
func TestSparseSeqForgetsWholeSubtrees(t *testing.T) {
	const subtree, far = width * width, 3 * width * width * width
	all := []uint64{0, subtree + 1, 4 * subtree, 31 * subtree, 31*subtree + width, 33 * subtree, 65 * subtree, 65*subtree + width}
	for count := 2; count <= len(all); count++ {
		var s Seq[uint64]
		for _, n := range all[:count] {
			s = s.Set(n, n)
		}
		for n := uint64(subtree / 2); n < s.Hi(); n += subtree / 2 {
			i, _ := slices.BinarySearch(all, n)
			requireNumbers(t, append(slices.Clone(all[i:count]), far), s.Drop(n).Set(far, far), "Drop", n)
			requireNumbers(t, append(slices.Clone(all[:i]), far), s.Cut(n).Set(far, far), "Cut", n)
		}
	}
}

func TestSeqRefusesANumberAtItsEndInAnEditToo(t *testing.T) {
	e := denseSeq(3).Edit()
	require.Panics(t, func() { e.Set(1<<63, 0) })
	require.EqualValues(t, 3, e.Hi(), "the refusal has changed nothing")
}

// requireStops asserts that all yields nothing more after each of its values, if it is told so.
func requireStops[K, V any](t *testing.T, all iter.Seq2[K, V], values int) {
	t.Helper()
	for last := 1; last <= values; last++ {
		seen := 0
		all(func(K, V) bool {
			seen++
			return seen < last
		})
		require.Equal(t, last, seen)
	}
}

// A Sorted of so many keys has three levels.
func TestIteratorsStopWhereTheirLoopsDo(t *testing.T) {
	const keys = 400
	var trie Trie[int, int]
	var sorted Sorted[int, int]
	for i := range keys {
		trie = trie.Set(i, i)
		sorted = sorted.Set(i, i)
	}
	requireStops(t, trie.All(), keys)
	requireStops(t, sorted.All(), keys)
	requireStops(t, sorted.Backward(), keys)
	requireStops(t, denseSeq(keys).All(), keys)
	requireStops(t, denseSeq(keys).Backward(), keys)
}

func TestEmptiedMapKeepsItsHashOrItsOrder(t *testing.T) {
	trie := NewTrie[int, int](func(int) uint64 { return 7 })
	require.Same(t, trie.hash, trie.Set(1, 1).Delete(1).hash)
	sorted := NewSorted[int, int](func(a, b int) int { return b - a })
	require.Same(t, sorted.order, sorted.Set(1, 1).Delete(1).order)
}

// The keys come and go in orders that leave nodes of many sizes.
func TestDeleteLeavesEarlierSortedsAsTheyWere(t *testing.T) {
	const keys = 401
	var s Sorted[int, int]
	for i := range keys {
		s = s.Set(i*37%keys, i)
	}
	for i := range keys {
		next := s.Delete(i * 3 % keys)
		require.NoError(t, next.Check())
		_, kept := s.Get(i * 3 % keys)
		require.True(t, kept)
		s = next
	}
}

// The first leaf runs short beside a neighbour of every size.
func TestJoinedNodesStayWithinTheirLimit(t *testing.T) {
	for keys := nodeMost + 1; keys < 2*nodeMost; keys++ {
		var s Sorted[int, int]
		for i := range keys {
			s = s.Set(i, i)
		}
		for i := range nodeLeast {
			s = s.Delete(i)
			require.NoError(t, s.Check())
		}
	}
}

func TestKeysOfOneHashComeInTheOrderOfTheirArrival(t *testing.T) {
	trie := NewTrie[int, int](func(int) uint64 { return 7 }).Set(2, 0).Set(3, 0).Set(1, 0)
	var keys []int
	for key := range trie.All() {
		keys = append(keys, key)
	}
	require.Equal(t, []int{2, 3, 1}, keys)
}

func TestLaterWordsOfAStringAreItsWholeDigest(t *testing.T) {
	var words []byte
	for i := 1; i <= 4; i++ {
		words = binary.BigEndian.AppendUint64(words, ReadyHash[string]().Word("x", i))
	}
	require.Equal(t, sha256.Sum256([]byte("x")), [sha256.Size]byte(words))
}

func TestSetOfASortedReplacesAKeyThatComparesEqual(t *testing.T) {
	byTens := NewSorted[int, int](func(a, b int) int { return a/10 - b/10 })
	require.Equal(t, map[int]int{12: 2}, maps.Collect(byTens.Set(11, 1).Set(12, 2).All()))
}

func TestSortedHasNoOrderForOtherKeys(t *testing.T) {
	require.Panics(t, func() { readyOrder[bool]() })
	require.Panics(t, func() { readyOrder[complex64]() })
	require.Panics(t, func() { readyOrder[[]int]() })
	require.Panics(t, func() { readyOrder[[]int8]() })
}
