package stm_test

import (
	"context"
	"fmt"
	"log"

	"github.com/synodkit/synod/stm"
)

// A transaction that cannot wait has no error to check.
func ExamplePeek() {
	ctx := context.Background()
	alice, bob := stm.NewVar(7), stm.NewVar(3)
	total := stm.Peek(ctx, func(tx *stm.Tx) int { return alice.Get(tx) + bob.Get(tx) })
	fmt.Println(total)
	// Output: 10
}

// Commit also works after its context has ended, so a clean-up needs no other context.
func ExampleCommit() {
	ctx, cancel := context.WithCancel(context.Background())
	running, finished := stm.NewVar(1), stm.NewVar(0)
	cancel()
	stm.Commit(ctx, func(tx *stm.Tx) {
		running.Set(tx, running.Get(tx)-1)
		finished.Set(tx, finished.Get(tx)+1)
	})
	fmt.Println(running.Load(ctx), finished.Load(ctx))
	// Output: 0 1
}

// Backlog returns what a producer can put into a block.
func (p pool) Backlog(tx *stm.Tx) []string { return p.txs.Get(tx) }

// One condition can span two components.
func ExampleAwait() {
	ctx := context.Background()
	p, c := pool{stm.NewVar([]string{"pay"})}, chain{stm.NewVar(0)}
	go c.tip.Store(ctx, 1)

	var tip int
	var txs []string // assigned in the body, never appended to: it may run again
	err := stm.Await(ctx, func(tx *stm.Tx) bool {
		tip, txs = c.Tip(tx), p.Backlog(tx)
		return tip > 0 && len(txs) > 0
	})
	if err != nil {
		log.Fatal(err) // ctx has ended
	}
	fmt.Println(tip, txs)
	// Output: 1 [pay]
}
