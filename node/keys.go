package node

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/internal/keyclaim"
)

// claimKeys claims the keys of the node and of its parts at once. A node that is refused has thus written nothing, and
// an attachment cannot take the keys of an engine that has not begun to run.
func claimKeys(ctx context.Context, cfg *settings) (*keyclaim.Claim, error) {
	prefixes := append([]string{"node/", disk.Prefix, "mempool/", "peers/scores"}, cfg.Engine.KeyPrefixes...)
	keys, err := keyclaim.Take(ctx, cfg.Store, "a node", prefixes...)
	if err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	return keys, nil
}
