package app

import (
	"context"

	"kit/internal/thin"
	"kit/stm"
)

type component struct {
	counts thin.Var[map[string]int]
	calls  int
}

func (c *component) count(ctx context.Context, tx *stm.Tx) {
	c.counts.Get(tx)["a"]++ // want `\[mutate\]`
	_ = c.counts.Load(ctx)  // want `Var.Load in a transaction`
	c.calls++               // want `\[rerun\]`
	c.counts.Update(tx, func(m map[string]int) map[string]int {
		delete(m, "a") // want `delete changes`
		return m
	})
}
