package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/redact"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/replica"
)

// pinBlock applies --join-block: a hash, or the URL of a node whose tip is trusted.
func (o nodeOptions) pinBlock(ctx context.Context, p *program, n home.Node, cfg *replica.Config) (err error) {
	switch {
	case o.joinBlock == "":
	case strings.Contains(o.joinBlock, ":"):
		cfg.JoinBlockFrom = o.trustedTip
		_, err = o.trustedTip(ctx)
		// A deployment keeps the flag, and its nodes must restart while the trusted one is down.
		// A late node takes no block until that one answers.
		if files, _ := visibleEntries(n.Store()); err != nil && len(files) > 0 {
			p.warn("--join-block %.100q: %v; the node asks again if it needs a pin", redact.URL(o.joinBlock), err)
			return nil
		}
	default:
		err = cfg.JoinBlock.UnmarshalText([]byte(o.joinBlock))
	}
	if err != nil {
		return fmt.Errorf("--join-block %.100q: want a block's hash, or the URL of a running node: %w", redact.URL(o.joinBlock), err)
	}
	return nil
}

func (o nodeOptions) trustedTip(ctx context.Context) (tip chain.Hash, _ error) {
	err := withNode(o.joinBlock, func(c *api.Client) error {
		status, err := folder.SameNetwork(ctx, c, o.home)
		tip = status.Tip
		return err
	})
	return tip, err
}
