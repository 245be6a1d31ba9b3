package node

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/internal/keyclaim"
	"github.com/synodkit/synod/internal/nodekeys"
)

// claimKeys claims the keys of the node and of its parts at once. A node that is refused has thus written nothing, and
// an attachment cannot take the keys of an engine that has not begun to run.
func claimKeys(ctx context.Context, cfg *settings) (*keyclaim.Claim, error) {
	keys, err := nodekeys.Claim(ctx, cfg.Store, cfg.Engine.KeyPrefixes)
	if err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	return keys, nil
}
