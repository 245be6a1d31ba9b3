package testnet_test

import (
	"context"
	"net/http"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// startAbout answers peers and clients with the node's height, and serves GET /app/about/operator.
func startAbout(ctx context.Context, s *registry.Scope, on spec.Attached[kvledger.State, kvledger.Tx]) ([]mesh.Session, error) {
	on.Routes.HandleFunc("GET /operator", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(on.Options["operator"])) })

	kind := request.Kind[struct{}, chain.BlockNo]{Name: "height", Version: 1, QuestionBytes: 8, AnswerBytes: 16, Within: 5 * time.Second}
	heights, err := request.NewEndpoint(ctx, s, on.Network, kind, func(ctx context.Context, _ p2p.PeerID, _ struct{}) (chain.BlockNo, error) {
		tip, err := stm.Query(ctx, on.Node.Tip)
		return tip.BlockNo, err
	})
	if err != nil {
		return nil, err
	}
	return []mesh.Session{heights.Session()}, nil
}

// A program adds protocols, tasks and routes of its own to a ledger with Attach. This one gets the flag --about.operator.
func ExampleMain_attach() {
	var program spec.Ledger[kvledger.State, kvledger.Tx] // the result of kvledger.App.Spec

	operator := spec.Field{Name: "operator", Kind: spec.Text, Default: "unknown", Help: "who runs this node"}
	testnet.Main(program.Attach("about", startAbout, operator))
}
