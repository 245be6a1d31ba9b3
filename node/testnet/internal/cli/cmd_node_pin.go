package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/testnet/internal/folder"
)

// pinnedBlock returns the block that --join-block names: a hash, or the tip of the node at a URL.
func (o nodeOptions) pinnedBlock(ctx context.Context) (pin chain.Hash, err error) {
	switch {
	case o.joinBlock == "":
	case strings.Contains(o.joinBlock, ":"):
		err = withNode(o.joinBlock, func(c *api.Client) error {
			status, err := folder.SameNetwork(ctx, c, o.home)
			pin = status.Tip
			return err
		})
	default:
		err = pin.UnmarshalText([]byte(o.joinBlock))
	}
	if err != nil {
		return pin, fmt.Errorf("--join-block %.100q: want a block's hash, or the URL of a running node: %w", o.joinBlock, err)
	}
	return pin, nil
}
