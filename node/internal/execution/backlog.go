package execution

import (
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
)

// backlogGrowth is the factor between the sizes of a backlog's portions.
const backlogGrowth = 3

// backlog reads a builder's best transactions in growing portions, since each may need a check.
type backlog struct {
	b     *Builder
	seen  map[chain.Hash]bool
	bytes int // the last limit given to Best
}

func (l *backlog) note(entries []mempool.Entry[any]) {
	for _, e := range entries {
		l.seen[e.ID] = true
	}
}

// more returns the next portion, which is empty at the end.
func (l *backlog) more() (portion []mempool.Entry[any]) {
	for len(portion) == 0 && l.bytes < math.MaxInt {
		if l.bytes > 0 && l.bytes < l.b.Pool.SizeBytes/backlogGrowth {
			l.bytes *= backlogGrowth
		} else {
			l.bytes = math.MaxInt // a Selector may supply more than the pool has
		}
		portion = slices.DeleteFunc(l.b.Best(l.bytes), func(e mempool.Entry[any]) bool { return l.seen[e.ID] })
	}
	l.note(portion)
	return portion
}
