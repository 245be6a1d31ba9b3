package mutate

import (
	"context"
	"maps"
	"slices"
	"sync"

	"kit/stm"
	"kit/stm/tmap"
	"kit/sync/queue"
)

type job struct {
	state string
	tags  []string
	marks [2]int
}

func (j *job) detach() { j.tags = slices.Clone(j.tags) }

type connection struct {
	mu   sync.Mutex
	name string
}

var (
	list    stm.Var[[]string]
	counts  stm.Var[map[string]int]
	current stm.Var[*job]
	jobs    tmap.Map[string, *job]
)

func copies(tx *stm.Tx) {
	l := list.Get(tx)
	_ = append(l[:len(l):len(l)], "a")
	_ = append(append(slices.Clip(l), "a"), "b")
	append([]string(nil), l...)[0] = "a"
	slices.Reverse(slices.Sorted(maps.Keys(counts.Get(tx))))
	l = slices.Clone(l)
	l[0] = "a"

	j := *current.Get(tx)
	j.state = "done"
	j.marks[0]++
	clear(j.marks[:])
	j.detach()
	j.tags[0] = "a"
}

func deepCopy(tx *stm.Tx, v *stm.Var[[][]int]) {
	rows := slices.Clone(v.Get(tx))
	for i := range rows {
		rows[i] = slices.Clone(rows[i])
	}
	rows[0][0]++
}

func copiesOnce(tx *stm.Tx, keys []string) {
	m := counts.Get(tx)
	copied := false
	for _, k := range keys {
		if !copied {
			m = maps.Clone(m)
			copied = true
		}
		m[k]++
	}
}

func onEveryPath(tx *stm.Tx) {
	m := counts.Get(tx)
	switch len(m) {
	case 0:
		m = map[string]int{}
	case 1:
		tx.Retry()
	default:
		m = maps.Clone(m)
	}
	m["a"]++
}

func ownWrite(tx *stm.Tx) {
	counts.Set(tx, maps.Clone(counts.Get(tx)))
	counts.Get(tx)["a"]++
}

func handles(tx *stm.Tx, v *stm.Var[*connection]) { v.Get(tx).name = "a" }

func handedOver(ctx context.Context, q *queue.Queue[[]byte]) {
	var buffer []byte
	_ = stm.Do(ctx, func(tx *stm.Tx) (err error) {
		buffer, err = q.Take(tx)
		tx.OnCommit(func() { clear(buffer) })
		return err
	})
	buffer[0] = 1
	list.Store(ctx, append(list.Load(ctx), "its only writer may"))
	current.Load(ctx).state = "its owner may"
}

func (j *job) clone() *job {
	if j == nil {
		return j
	}
	copied := *j
	if j.tags != nil {
		copied.tags = slices.Clone(j.tags)
	}
	return &copied
}

func nilNeedsNoCopy(tx *stm.Tx) { slices.Sort(current.Get(tx).clone().tags) }
