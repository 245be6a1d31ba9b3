package main

import (
	"context"

	"github.com/synodkit/synod/examples/rollup/internal/checkpoint"
	"github.com/synodkit/synod/examples/rollup/internal/explorer"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
)

type (
	config    = node.Config[kvledger.State, kvledger.Tx]
	chainNode = node.Node[kvledger.State, kvledger.Tx]
)

func main() { testnet.Main(program()) }

func program() spec.Ledger[kvledger.State, kvledger.Tx] {
	p := app().Spec()
	open := p.Open
	p.Open = func(ctx context.Context, on spec.Node) (config, error) {
		cfg, err := open(ctx, on)
		cfg.Attach = func(ctx context.Context, s *registry.Scope, n *chainNode, network p2p.Network) ([]mesh.Session, error) {
			statements, err := explorer.Start(ctx, s, on, n, network)
			if err != nil {
				return nil, err
			}
			checkpoints, err := checkpoint.Start(ctx, s, on, n, network)
			return append(statements, checkpoints...), err
		}
		return cfg, err
	}
	return p
}
