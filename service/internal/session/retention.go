package session

import (
	"cmp"
	"container/heap"
	"math"
	"time"

	"github.com/synodkit/synod/chain"
)

// The highest values of a [Retention].
const (
	RetentionMax = 366 * 24 * time.Hour
	KeysMax      = 1 << 24
)

// expiriesMax bounds the keys that expire with one batch, and so the size of its commit.
const expiriesMax = 256

// Retention asks a table to keep a batch's key. It is ordered with the batch, so all replicas use the same.
type Retention struct {
	For  time.Duration // 0 if the key is evicted like any session
	Keys int           // a new key is refused while so many are retained
}

// until returns Record.Until for a key that is first used now.
func (r Retention) until(now uint64) uint64 {
	if r.For == 0 {
		return 0
	}
	return min(now, math.MaxInt64) + uint64(r.For)
}

// Expire advances the table's time, in nanoseconds, and ends the retention of keys whose time is over.
// Those that are among the last SessionsMax sessions stay as such.
func (t *Table) Expire(now uint64) {
	t.now = now
	for n := 0; n < expiriesMax && len(t.retained) > 0 && t.retained[0].until < now; n++ {
		id := heap.Pop(&t.retained).(expiry).session
		r := *t.byID[id].byUse.Value.(*Record)
		if t.overstays(&r) {
			t.remove(id)
			t.report(id, nil)
		} else {
			r.Until = 0
			t.replace(&r)
		}
	}
}

// overstays reports whether only its retention keeps a record in the table.
func (t *Table) overstays(r *Record) bool { return r.Until != 0 && r.Used <= t.Evicted }

type expiry struct {
	until, used uint64
	session     chain.Hash
}

// expiries is a heap. Its order is total, so a table that is rebuilt from its records has the same.
type expiries []expiry

func (e expiries) Len() int      { return len(e) }
func (e expiries) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e *expiries) Push(x any)   { *e = append(*e, x.(expiry)) }

func (e expiries) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(e[i].until, e[j].until), cmp.Compare(e[i].used, e[j].used)) < 0
}

func (e *expiries) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}
