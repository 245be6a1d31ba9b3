package nowait

import (
	"context"

	"kit/stm"
)

func zero(*stm.Tx) int { return 0 }

func depth(tx *stm.Tx, n int) int {
	if n == 0 {
		return 0
	}
	return 1 + depth(tx, n-1)
}

type checker interface{ Check(tx *stm.Tx) }

func good(ctx context.Context, b box[int], other checker) {
	stm.Peek(ctx, b.content.Get)
	stm.Peek(ctx, func(tx *stm.Tx) int { return stm.OrElse(tx, b.filled, zero) })
	stm.Peek(ctx, func(tx *stm.Tx) int { return depth(tx, 3) })
	stm.Commit(ctx, other.Check)
	stm.Commit(ctx, func(tx *stm.Tx) {
		tx.OnCommit(func() { _, _ = stm.Query(ctx, b.filled) })
	})
	_, _ = stm.Query(ctx, b.filled)
	_ = stm.Await(ctx, func(tx *stm.Tx) bool { return b.filled(tx) > 1 })
}
