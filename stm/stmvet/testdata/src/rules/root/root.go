// Package root uses a fork whose import path has no prefix.
package root

import (
	"context"
	"env"
	"registry"
	"stm"
	"time"
)

func body(ctx context.Context, tx *stm.Tx) {
	stm.Query(ctx) // want `\[nested\]`
	env.Now()      // want `\[time\]`
	registry.Run() // want `\[go\]`
	time.Now()     // want `\[time\]`
	_ = context.WithoutCancel(ctx)
}
