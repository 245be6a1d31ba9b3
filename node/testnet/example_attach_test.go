package testnet_test

import (
	"context"
	"net/http"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

type attachment = func(context.Context, *registry.Scope, *node.Node[kvledger.State, kvledger.Tx], p2p.Network) ([]mesh.Session, error)

// attach answers peers and clients with the node's height, and serves GET /app/name.
func attach(on spec.Node) attachment {
	kind := request.Kind[struct{}, chain.BlockNo]{Name: "height", Version: 1, QuestionBytes: 8, AnswerBytes: 16, Within: 5 * time.Second}
	routes := http.NewServeMux()
	routes.HandleFunc("GET /name", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(on.Name)) })

	return func(ctx context.Context, s *registry.Scope, n *node.Node[kvledger.State, kvledger.Tx], network p2p.Network) ([]mesh.Session, error) {
		heights, err := request.NewEndpoint(ctx, s, network, kind, func(ctx context.Context, _ p2p.PeerID, _ struct{}) (chain.BlockNo, error) {
			tip, err := stm.Query(ctx, n.Tip)
			return tip.BlockNo, err
		})
		if err != nil {
			return nil, err
		}
		return []mesh.Session{heights.Session()}, on.Mount(s, routes)
	}
}

// A program adds protocols, tasks and routes of its own to a ledger by wrapping its Open.
func ExampleMain_attach() {
	var program spec.Ledger[kvledger.State, kvledger.Tx] // the result of kvledger.App.Spec

	open := program.Open
	program.Open = func(ctx context.Context, on spec.Node) (node.Config[kvledger.State, kvledger.Tx], error) {
		cfg, err := open(ctx, on)
		cfg.Attach = attach(on)
		return cfg, err
	}
	testnet.Main(program)
}
