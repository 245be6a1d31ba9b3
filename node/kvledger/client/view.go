package client

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/internal/valuecodec"
)

// Call returns a view's answer on the node's newest state, or on that of [Client.At].
func Call[Q, A any](ctx context.Context, c *Client, view kvledger.View[Q, A], args Q) (answer A, err error) {
	err = c.call(ctx, string(view), &args, &answer)
	return answer, err
}

func (c *Client) call(ctx context.Context, view string, args, answer any) error {
	query, err := valuecodec.ViewQuery(view, args)
	if err != nil {
		return fmt.Errorf("client: %w", err)
	}
	v, err := c.read(ctx, query)
	if err != nil {
		return err
	}
	if err := valuecodec.UnmarshalHex(v.Value, answer); err != nil {
		return fmt.Errorf("client: the answer of view %s has another type: %w", view, err)
	}
	return nil
}

// Height returns the height of the node's newest block, or 0 before the first. Give it to [Client.At] to
// make several reads of one state. Under a protocol with forks, that block is not final.
func (c *Client) Height(ctx context.Context) (chain.BlockNo, error) {
	status, err := api.Get[api.Status](ctx, c.node, "/status")
	return chain.BlockNo(status.Height), err
}
