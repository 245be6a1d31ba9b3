package alias

import (
	"bytes"
	"container/heap"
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
	"kit/stm/persist"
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
