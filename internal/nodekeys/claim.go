// Package nodekeys claims the keys that a chain node has in its store. The node calls it at its start, and
// so does a program that lets other code use the store before then.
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
