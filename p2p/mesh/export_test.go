package mesh

import (
	"context"

	"github.com/synodkit/synod/stm"
)

// StartWithAll returns the part of Run that starts the first session, and a count of its silent peers.
func StartWithAll(c Config) (run func(context.Context) error, silent func(*stm.Tx) int) {
	r := newRunner(c)
	return func(ctx context.Context) error { return r.startWithAll(ctx, c.Sessions[0]) }, r.silent.Len
}
