package nowait

import (
	"context"

	"kit/stm"
)

type box[T comparable] struct{ content *stm.Var[T] }

func (b box[T]) filled(tx *stm.Tx) (none T) {
	tx.Check(b.content.Get(tx) != none)
	return b.content.Get(tx)
}

func doubled(tx *stm.Tx, b box[int]) int { return 2 * b.filled(tx) }

func bad(ctx context.Context, b box[int]) {
	stm.Commit(ctx, func(tx *stm.Tx) { // want `the body of stm.Commit can wait, by Check \(bad.go:20\): .*stm.Await.* \[nowait\]`
		tx.Check(b.content.Get(tx) > 0)
	})
	stm.Commit(ctx, func(tx *stm.Tx) { tx.Retry() })              // want `can wait, by Retry`
	stm.Peek(ctx, b.filled)                                       // want `the body of stm.Peek can wait, by Check \(bad.go:12\)`
	stm.Peek(ctx, func(tx *stm.Tx) int { return doubled(tx, b) }) // want `bad.go:12`
}

// The bodies of the three calls are transactions for the other rules too.
func effects(ctx context.Context, done chan bool) error {
	stm.Commit(ctx, func(*stm.Tx) { close(done) })              // want `\[channel\]`
	stm.Peek(ctx, func(*stm.Tx) bool { return <-done })         // want `\[channel\]`
	return stm.Await(ctx, func(*stm.Tx) bool { return <-done }) // want `\[channel\]`
}
