package mesh

import (
	"context"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/tmap"
)

// StartWithAll returns the part of Run that starts the first session, and a count of its silent peers.
func StartWithAll(c Config) (run func(context.Context) error, silent func(*stm.Tx) int) {
	r := &runner{Config: c, dialled: stm.NewVar[[]p2p.PeerID](nil), silent: tmap.New[string, struct{}]()}
	return func(ctx context.Context) error { return r.startWithAll(ctx, c.Sessions[0]) }, r.silent.Len
}
