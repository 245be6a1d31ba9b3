package explorer

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Statement is an account after a final block.
type Statement struct {
	Block    chain.BlockNo
	Balance  uint64
	Payments []Payment     // the newest first
	Since    chain.BlockNo // payments up to this block are unknown to the node
}

// Kind asks any node for the statement of an account.
var Kind = request.Kind[sign.PublicKey, Statement]{
	Name: "statement", Version: 1, QuestionBytes: 64, AnswerBytes: 32 << 10, Within: 5 * time.Second,
}

type explorer struct {
	node    *node.Node[kvledger.State, kvledger.Tx]
	store   store.Store
	indexed stm.Var[progress]
}

// Start runs the indexer and the route in s, and returns the sessions of the protocol.
func Start(ctx context.Context, s *registry.Scope, on spec.Attached[kvledger.State, kvledger.Tx]) ([]mesh.Session, error) {
	x := &explorer{node: on.Node, store: on.Store}
	s.Go("index", x.index)
	on.Routes.HandleFunc("GET /statement/{address}", x.serveStatement)

	endpoint, err := request.NewEndpoint(ctx, s, on.Network, Kind, x.statement)
	if err != nil {
		return nil, err
	}
	return []mesh.Session{endpoint.Session()}, nil
}

// statement reads the index and the chain in one transaction, so that the balance and the payments belong
// to the same block. It waits while the index is too far behind for the node to have that block's state.
func (x *explorer) statement(ctx context.Context, _ p2p.PeerID, account sign.PublicKey) (Statement, error) {
	var indexed progress
	state, err := stm.Query(ctx, func(tx *stm.Tx) kvledger.State {
		indexed = x.indexed.Get(tx)
		state, found := x.node.Selection(tx).StateAt(indexed.Tip.Point)
		tx.Check(found)
		return state
	})
	if err != nil {
		return Statement{}, err
	}
	// The rest reads the disk, which a transaction should not do, since it may run many times.
	result := Statement{Block: indexed.Tip.BlockNo, Since: indexed.Since}
	if result.Payments, err = x.payments(account, indexed); err != nil {
		return Statement{}, err
	}
	err = state.View(func(c *kvledger.Context) error {
		result.Balance = bank.Balance(c, account)
		return nil
	})
	return result, err
}

func (x *explorer) serveStatement(w http.ResponseWriter, r *http.Request) {
	var account sign.PublicKey
	if err := account.UnmarshalText([]byte(r.PathValue("address"))); err != nil {
		http.Error(w, "the address: "+err.Error(), http.StatusBadRequest)
		return
	}
	statement, err := x.statement(r.Context(), "", account)
	if err != nil {
		http.Error(w, "this node has no statement now", http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(statement) // it fails only if the client has left
}
