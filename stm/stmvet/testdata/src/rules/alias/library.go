package alias

import (
	"bytes"
	"container/heap"
	"container/list"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strconv"
	"sync/atomic"

	"kit/stm"
	"kit/stm/compat"
	"kit/stm/persist"
	"kit/stm/tmap"
	"kit/sync/queue"
)

type pile []int

func (p pile) Len() int           { return len(p) }
func (p pile) Less(i, j int) bool { return false }
func (p pile) Swap(i, j int)      {}
func (p *pile) Push(any)          {}
func (p *pile) Pop() any          { return nil }

func standardLibrary(tx *stm.Tx, data *stm.Var[[]byte], buffer *stm.Var[*bytes.Buffer]) {
	b, l := data.Get(tx), numbers.Get(tx)
	_ = fmt.Appendf(b, "a")                   // want `the append to b`
	_ = strconv.AppendInt(b, 1, 10)           // want `the append to b`
	_ = binary.BigEndian.AppendUint16(b, 1)   // want `the append to b`
	binary.BigEndian.PutUint16(b[1:], 1)      // want `PutUint16 changes .* slices.Clone`
	_ = json.Unmarshal(b, state.Get(tx).job)  // want `json.Unmarshal changes`
	buffer.Get(tx).WriteByte(1)               // want `WriteByte changes`
	_ = slices.Insert(l, 0, 1)                // want `slices.Insert changes`
	_ = slices.AppendSeq(l, slices.Values(l)) // want `the append to l`
	slices.Grow(l, 1)[0]++                    // want `the write`
	sort.Sort(sort.Reverse(sort.IntSlice(l))) // want `sort.Sort changes`
	p := pile(l)
	heap.Init(&p) // want `heap.Init changes`

	_, _ = binary.BigEndian.Uint16(b), append(b)
	_, _ = strconv.AppendInt(nil, 1, 10), fmt.Sprint(b, b)
	slices.Insert(slices.Clip(l), 0, 1)[0]++
	slices.Grow(slices.Clip(l), 1)[0]++
	own := pile(slices.Clone(l))
	heap.Init(&own)
	_ = json.Unmarshal(b, &l)
	l[0]++
}

func shallowCopies(tx *stm.Tx, v *stm.Var[[]*job], keyed *stm.Var[map[*job]bool]) {
	copied := make([]*job, 1)
	copy(copied, v.Get(tx))
	copied[0].tries++                      // want `the write`
	slices.Concat(v.Get(tx))[0].tries++    // want `the write`
	slices.Repeat(v.Get(tx), 1)[0].tries++ // want `the write`
	for part := range slices.Chunk(v.Get(tx), 1) {
		part[0] = nil // want `the write`
		_ = append(part, nil)
	}
	for j := range keyed.Get(tx) {
		j.tries++ // want `the write`
	}
	for j := range maps.Keys(keyed.Get(tx)) {
		j.tries++ // want `the write`
	}
}

func containers(tx *stm.Tx, q *queue.Queue[[]int], trie *stm.Var[persist.Trie[int, []int]], ch *stm.Var[chan []int]) {
	taken, _ := q.Take(tx)
	taken[0]++ // want `the write`
	held, _ := trie.Get(tx).Get(1)
	held[0]++ // want `the write`
	chosen, _ := stm.Select(tx, func(tx *stm.Tx) ([]int, error) { return numbers.Get(tx), nil })
	chosen[0]++                        // want `the write`
	for received := range ch.Get(tx) { // want `a range over a channel`
		received[0]++
	}
}

func queried(ctx context.Context) {
	l, _ := stm.Query(ctx, numbers.Get)
	l[0]++ // want `the write`
}

var declaredOutsideAFunction = func(tx *stm.Tx) {
	numbers.Get(tx)[0]++ // want `the write`
}

type withVar struct {
	v stm.Var[int]
	n int
}

type withAtomic struct {
	hits atomic.Int32
	n    int
}

func handles(tx *stm.Tx, a *stm.Var[*withVar], b *stm.Var[*withAtomic], c *stm.Var[*struct{ inner withVar }]) {
	a.Get(tx).n++
	b.Get(tx).n++
	c.Get(tx).inner.n++
}

func everyFunctionThatWorksInPlace(tx *stm.Tx, v *stm.Var[map[int]int], f *stm.Var[[]float64], q *stm.Var[*list.List]) {
	l, m, p := numbers.Get(tx), v.Get(tx), pile(numbers.Get(tx))
	_ = slices.DeleteFunc(l, nil)  // want `changes`
	_ = slices.Compact(l)          // want `changes`
	_ = slices.CompactFunc(l, nil) // want `changes`
	_ = slices.Replace(l, 0, 1)    // want `changes`
	slices.Sort(l)                 // want `changes`
	slices.SortFunc(l, nil)        // want `changes`
	slices.SortStableFunc(l, nil)  // want `changes`
	sort.Ints(l)                   // want `changes`
	sort.Float64s(f.Get(tx))       // want `changes`
	sort.Slice(l, nil)             // want `changes`
	sort.SliceStable(l, nil)       // want `changes`
	sort.Stable(sort.IntSlice(l))  // want `changes`
	maps.Copy(m, m)                // want `changes`
	maps.DeleteFunc(m, nil)        // want `changes`
	maps.Insert(m, maps.All(m))    // want `changes`
	heap.Push(&p, 1)               // want `changes`
	heap.Pop(&p)                   // want `changes`
	heap.Fix(&p, 0)                // want `changes`
	heap.Remove(&p, 0)             // want `changes`
	q.Get(tx).PushBack(1)          // want `changes`
}

func keys(tx *stm.Tx, v *stm.Var[map[*job]*job], keyed *tmap.Map[*job, int]) {
	for j := range maps.Clone(v.Get(tx)) {
		j.tries++ // want `the write`
	}
	for j := range keyed.All(tx) {
		j.tries++ // want `the write`
	}
	for _, j := range maps.Collect(maps.All(v.Get(tx))) {
		j.tries++ // want `the write`
	}
	for j := range maps.Keys(map[*job]*job{{}: state.Get(tx).job}) {
		j.tries++
	}
}

func migrated(tx *compat.Tx, v *compat.Var[[]int]) {
	v.Get(tx)[0]++ // want `the write`
}

func spareCapacity(tx *stm.Tx, c bool, array *stm.Var[*[2]int], counters *stm.Var[[]atomic.Int32]) {
	l := numbers.Get(tx)
	clipped := slices.Clip(l)
	_ = append(clipped[1:], 1)
	_ = append(clipped[:1], 1) // want `the append`
	_ = append(l[:1:2], 1)     // want `the append`
	if c {
		l, clipped = clipped, l
	}
	_ = append(l, 1)        // want `the append`
	_ = append(clipped, 1)  // want `the append`
	clear(array.Get(tx)[:]) // want `clear changes`
	counters.Get(tx)[0].Add(1)
}

// The advice is about the last slice, map or pointer on the way.
func advice(tx *stm.Tx, v *stm.Var[map[int][]int], rows *stm.Var[[][2]int]) {
	v.Get(tx)[0][0]++                 // want `slices.Clone`
	state.Get(tx).byName["a"].tries++ // want `new\(\*p\)`
	clear(rows.Get(tx)[0][:])         // want `slices.Clone`
}

// A function of another package may not call its callback, and may replace what it has a pointer to.
func otherPackages(tx *stm.Tx, v *stm.Var[json.RawMessage], later *stm.Var[func()]) {
	l, raw := numbers.Get(tx), v.Get(tx)
	later.Set(tx, func() { l[0]++ })
	_ = slices.IndexFunc(l, func(int) bool { l = nil; return true })
	l[0]++ // want `the write`
	_ = raw.UnmarshalJSON(nil)
	raw[0]++
}
