package main

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/testnet/spec"
)

func send(ctx context.Context, on attached, name string, args spec.Args) (chain.Hash, error) {
	return on.Send(ctx, name, "send", args)
}
