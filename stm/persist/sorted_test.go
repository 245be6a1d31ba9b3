package persist_test

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodkit/synod/stm/persist"
)

// sortedKeys is how many keys the model knows: enough for a tree of three levels.
const sortedKeys = 700

// sortedKit runs one kind of keys through the machine. key gives them in their order, no gives back what key was given.
type sortedKit[K any] struct {
	empty persist.Sorted[K, int]
	key   func(i int) K
	no    func(k K) int
}

// held is a naive Sorted: the values by key, 0 where there is none.
type held [sortedKeys]int

type shownSorted[K any] struct {
	sorted persist.Sorted[K, int]
	want   held
}

type sortedMachine[K any] struct {
	kit   sortedKit[K]
	now   persist.Sorted[K, int]
	want  held
	shown []shownSorted[K]
}

func (k sortedKit[K]) run(t *testing.T) {
	t.Parallel()
	var keys [sortedKeys]K
	for i := range keys {
		keys[i] = k.key(i)
	}
	k.key = func(i int) K { return keys[i] }
	rapid.Check(t, func(t *rapid.T) {
		m := &sortedMachine[K]{kit: k, now: k.empty}
		t.Repeat(map[string]func(*rapid.T){
			"set":    func(t *rapid.T) { m.set(drawNo(t, "key"), rapid.IntRange(1, 1000).Draw(t, "value")) },
			"delete": func(t *rapid.T) { m.delete(drawNo(t, "key")) },
			"run":    m.run,
			"batch":  m.batch,
			"show":   func(*rapid.T) { m.shown = append(m.shown, shownSorted[K]{m.now, m.want}) },
			"":       func(t *rapid.T) { k.check(t, m.now, &m.want); k.checkRanges(t, m.now, &m.want) },
		})
		for _, v := range m.shown {
			k.check(t, v.sorted, &v.want)
		}
	})
}

func drawNo(t *rapid.T, name string) int { return rapid.IntRange(0, sortedKeys-1).Draw(t, name) }

func (m *sortedMachine[K]) set(i, v int) { m.now, m.want[i] = m.now.Set(m.kit.key(i), v), v }

func (m *sortedMachine[K]) delete(i int) { m.now, m.want[i] = m.now.Delete(m.kit.key(i)), 0 }

// run changes many keys by a step, up or down: what fills and empties whole nodes.
func (m *sortedMachine[K]) run(t *rapid.T) {
	from, step := drawNo(t, "from"), rapid.SampledFrom([]int{-3, -1, 1, 2, 7}).Draw(t, "step")
	gone := rapid.Bool().Draw(t, "delete")
	for i := from; i >= 0 && i < sortedKeys; i += step {
		if gone {
			m.delete(i)
		} else {
			m.set(i, i+1)
		}
	}
}

// batch changes many keys by an edit, shows values on the way, and goes on with the last.
func (m *sortedMachine[K]) batch(t *rapid.T) {
	e := m.now.Edit()
	at, step := drawNo(t, "from"), rapid.IntRange(1, sortedKeys).Draw(t, "step")
	gone := rapid.IntRange(0, 10).Draw(t, "deletions of 10")
	for n := range rapid.IntRange(1, 400).Draw(t, "changes") {
		at = (at + step) % sortedKeys
		if k := m.kit.key(at); n%10 < gone {
			e.Delete(k)
			m.want[at] = 0
		} else {
			e.Set(k, n+1)
			m.want[at] = n + 1
		}
		if n%90 == 89 {
			m.shown = append(m.shown, shownSorted[K]{e.Sorted(), m.want})
		}
		v, ok := e.Get(m.kit.key(at))
		require.Equal(t, m.want[at], v)
		require.Equal(t, v != 0, ok)
	}
	m.now = e.Sorted()
	require.Equal(t, m.now.Len(), e.Len())
}

func (k sortedKit[K]) check(t require.TestingT, s persist.Sorted[K, int], want *held) {
	require.NoError(t, s.Check())
	k.same(t, want, 0, sortedKeys, s.All(), s.Backward())
	n := 0
	for i, w := range want {
		v, ok := s.Get(k.key(i))
		if v != w || ok != (w != 0) {
			require.Fail(t, "Get", "key %d: %d, %t instead of %d", i, v, ok, w)
		}
		if ok {
			n++
		}
	}
	require.Equal(t, n, s.Len())
}

func (k sortedKit[K]) checkRanges(t *rapid.T, s persist.Sorted[K, int], want *held) {
	lo, hi := drawNo(t, "lo"), drawNo(t, "hi")
	k.same(t, want, lo, hi, s.Range(k.key(lo), k.key(hi)), s.RangeBackward(k.key(lo), k.key(hi)))
	k.same(t, want, lo, sortedKeys, s.From(k.key(lo)), nil)
	k.same(t, want, 0, hi, nil, s.Below(k.key(hi)))
	for _, end := range []struct {
		way iter.Seq2[K, int]
		get func() (K, int, bool)
	}{{s.All(), s.First}, {s.Backward(), s.Last}} {
		key, v, ok := end.get()
		require.Equal(t, s.Len() > 0, ok)
		for first, value := range end.way { // which stops
			require.Equal(t, k.no(first), k.no(key))
			require.Equal(t, value, v)
			break
		}
	}
}

// same compares what stands from lo to before hi with what is yielded in both directions.
func (k sortedKit[K]) same(t require.TestingT, want *held, lo, hi int, up, down iter.Seq2[K, int]) {
	var pairs, got [][2]int
	for i := lo; i < hi; i++ {
		if want[i] != 0 {
			pairs = append(pairs, [2]int{i, want[i]})
		}
	}
	collect := func(s iter.Seq2[K, int]) {
		got = got[:0]
		for key, v := range s {
			got = append(got, [2]int{k.no(key), v})
		}
	}
	if up != nil {
		collect(up)
		require.True(t, slices.Equal(pairs, got), "up: %v instead of %v", got, pairs)
	}
	if down != nil {
		collect(down)
		slices.Reverse(got)
		require.True(t, slices.Equal(pairs, got), "down: %v instead of %v", got, pairs)
	}
}

func TestSortedModel(t *testing.T) {
	t.Run("string", sortedKit[name]{
		key: func(i int) name { return name(fmt.Sprintf("%03d", i)) },
		no:  func(k name) int { i, _ := strconv.Atoi(string(k)); return i },
	}.run)
	t.Run("integer", sortedKit[number]{key: func(i int) number { return number(i - 99) }, no: func(k number) int { return int(k) + 99 }}.run)
	t.Run("digest", sortedKit[digest]{
		key: func(i int) (d digest) { binary.BigEndian.PutUint16(d[7:], uint16(i)); return d },
		no:  func(d digest) int { return int(binary.BigEndian.Uint16(d[7:])) },
	}.run)
	t.Run("bytes", sortedKit[[]byte]{
		key: func(i int) []byte { return binary.BigEndian.AppendUint16(nil, uint16(i)) },
		no:  func(k []byte) int { return int(binary.BigEndian.Uint16(k)) },
	}.run)
	t.Run("given", sortedKit[int]{
		persist.NewSorted[int, int](func(a, b int) int { return cmp.Compare(b, a) }),
		func(i int) int { return -i }, func(k int) int { return -k },
	}.run)
}

// A fault in giving up the right to change, and one in keeping nodes filled, are noticed: the test above can fail.
func TestPlantedSorted(t *testing.T) {
	e := persist.Sorted[int, int]{}.Edit()
	for i := range 100 {
		e.Set(i, i)
	}
	honest := e.Sorted()
	e.Set(1, 1)
	faulty := e.SortedShowing()
	for i := range 100 {
		e.Set(i, -i)
	}
	of := func(s persist.Sorted[int, int]) int { v, _ := s.Get(1); return v }
	require.Equal(t, 1, of(honest))
	require.Equal(t, -1, of(faulty), "the planted fault did nothing")

	require.NoError(t, honest.Check())
	for range 10 { // of the 12 that the first node has
		honest = honest.DeleteUnmended()
	}
	require.ErrorContains(t, honest.Check(), "below the root")
}

// A Sorted is as deep as its size says, in whatever order its keys come and go.
func TestSortedHeight(t *testing.T) {
	const n = 50_000
	for name, key := range map[string]func(i int) int{
		"ascending":  func(i int) int { return i },
		"descending": func(i int) int { return -i },
		"scattered":  func(i int) int { return i * 7919 % n },
	} {
		t.Run(name, func(t *testing.T) {
			e := persist.Sorted[int, int]{}.Edit()
			for i := range n {
				e.Set(key(i), i)
			}
			require.NoError(t, e.Sorted().Check())
			require.LessOrEqual(t, e.Sorted().Height(), 5) // one of six levels has 2*9^5 - 1 keys or more
			for i := range n - 10 {
				e.Delete(key(i))
			}
			require.NoError(t, e.Sorted().Check())
			require.Equal(t, 1, e.Sorted().Height())
		})
	}
}

// ascend checks that keys, given in their order, come in it, and that each is found.
func ascend[K any](keys ...K) func(t *testing.T) {
	return func(t *testing.T) {
		var s persist.Sorted[K, int]
		for i, k := range slices.Backward(keys) {
			s = s.Set(k, i)
		}
		for i, k := range keys {
			got, ok := s.Get(k)
			require.Equal(t, []any{i, true}, []any{got, ok})
			require.Equal(t, len(keys)-1, s.Set(k, i).Delete(k).Len())
		}
		require.Equal(t, len(keys), s.Len())
		at := 0
		for _, i := range s.All() {
			require.Equal(t, at, i)
			at++
		}
	}
}

func TestReadyOrder(t *testing.T) {
	t.Run("int", ascend(math.MinInt, -1, 0, math.MaxInt))
	t.Run("int8", ascend[int8](-128, -1, 0, 127))
	t.Run("int16", ascend[number](-1<<15, -1, 0, 1<<15-1))
	t.Run("int32", ascend[rune](math.MinInt32, -1, 0, math.MaxInt32))
	t.Run("int64", ascend[time.Duration](math.MinInt64, -1, 0, math.MaxInt64))
	t.Run("uint", ascend[uint](0, 1, math.MaxUint))
	t.Run("uintptr", ascend[uintptr](0, 1, math.MaxUint))
	t.Run("uint8", ascend[uint8](0, 1, 127, 128, 255))
	t.Run("uint16", ascend[uint16](0, 255, 256, 1<<15, 1<<16-1))
	t.Run("uint32", ascend[uint32](0, 255, 256, 1<<31, 1<<32-1))
	t.Run("uint64", ascend[uint64](0, 255, 256, 1<<63, 1<<64-1))
	t.Run("float32", ascend(float32(math.NaN()), float32(math.Inf(-1)), -1, 0, 0.5, 1))
	t.Run("float64", ascend(math.NaN(), math.Inf(-1), -1, 0, 0.5, 1))
	t.Run("string", ascend("", "a", "aa", "b", "\xff"))
	t.Run("bytes", ascend([]byte{}, []byte("a"), []byte("aa"), []byte("b")))
	t.Run("array", ascend([3]byte{}, [3]byte{0, 0, 1}, [3]byte{0, 1}, [3]byte{1}))
	require.PanicsWithValue(t, "persist: time.Time has no order by itself: give one", func() { persist.Sorted[time.Time, int]{}.Set(time.Time{}, 1) })
	require.NotPanics(t, func() { persist.Sorted[time.Time, int]{}.Delete(time.Time{}) })
	for range (persist.Sorted[time.Time, int]{}).From(time.Time{}) {
		t.Fail()
	}
}
