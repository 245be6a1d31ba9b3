package compat_test

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/compat"
)

// withdraw waits until the balance suffices.
func withdraw(balance *compat.Var[int], amount int) compat.Operation[string] {
	return func(tx *compat.Tx) string {
		tx.Assert(balance.Get(tx) >= amount)
		balance.Set(tx, balance.Get(tx)-amount)
		return "paid"
	}
}

// Two withdrawals happen together or not at all.
func ExampleCompose() {
	balance := compat.NewVar(5)
	both := compat.Compose(withdraw(balance, 3), withdraw(balance, 4))
	fmt.Println(compat.WouldBlock(both), compat.AtomicGet(balance))

	compat.AtomicModify(balance, func(n int) int { return n + 5 })
	compat.Atomically(both)
	fmt.Println(compat.AtomicGet(balance))
	// Output:
	// true 5
	// 3
}

// The end of a context can be an alternative of a selection, or an error.
func ExampleContextDoneVar() {
	ctx, cancel := context.WithCancel(context.Background())
	done, stop := compat.ContextDoneVar(ctx)
	defer stop()
	cancel()

	pay := withdraw(compat.NewVar(0), 3)
	giveUp := func(tx *compat.Tx) string {
		tx.Assert(done.Get(tx))
		return "gave up"
	}
	fmt.Println(compat.Atomically(compat.Select(pay, giveUp)))

	_, err := compat.AtomicallyContext(ctx, pay)
	fmt.Println(err)
	// Output:
	// gave up
	// context canceled
}

// A native transaction calls an operation that has not been migrated yet.
func ExampleWrapTx() {
	pay := withdraw(compat.NewVar(5), 3)
	fmt.Println(stm.Query(context.Background(), func(tx *stm.Tx) string { return pay(compat.WrapTx(tx)) }))
	// Output: paid <nil>
}
