package nodekeys

import (
	"context"

	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/internal/keyclaim"
	"github.com/synodkit/synod/store"
)

// Claim claims the keys of a node, of its chain and pool, and those below the prefixes of its engine.
func Claim(ctx context.Context, st store.Store, engine []string) (*keyclaim.Claim, error) {
	prefixes := append([]string{"node/", disk.Prefix, "mempool/", "peers/scores"}, engine...)
	return keyclaim.Take(ctx, st, "a node", prefixes...)
}
