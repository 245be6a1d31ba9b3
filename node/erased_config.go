package node

import (
	"context"
	"io"
	"iter"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/account"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// erasedConfig has the fields of Config, with any for its type parameters. A Config[any, any] would lead to
// Node[any, any] through Attach, and each program would compile all its methods for nothing.
type erasedConfig struct {
	Genesis            chain.Genesis
	K                  int
	Ledger             Ledger[any, any]
	Initial            any
	Store              store.Store
	Network            Network
	Peers              *peers.Ledger
	Encode             func(any) iter.Seq[[]byte]
	Decode             func(r io.Reader, after chain.Block) (any, error)
	SnapshotEvery      int
	States             ledger.States[any]
	RetainStates       int
	HaltAt             chain.BlockNo
	Retain             int
	JoinBytesMax       uint64
	JoinValidators     chain.Hash
	JoinBlock          chain.Hash
	JoinBlockFrom      func(context.Context) (chain.Hash, error)
	CatchUp            CatchUpConfig
	Dial               []string
	Targets            governor.Targets
	PrivatePeers       []p2p.PeerID
	PeersDir           string
	Account            account.Config
	Engine             *Engine
	Prefer             chainsel.Order
	BodyBytesMax       int
	Mempool            mempool.Limits
	Select             func(Proposal[any, any]) [][]byte
	Supplies           func(*stm.Tx) bool
	Attach             func(ctx context.Context, s *registry.Scope, n erasedNode, network p2p.Network) ([]mesh.Session, error)
	ClaimStore         bool
	NoIndex            bool
	RetryMin, RetryMax time.Duration
	Health             *health.Monitor
	ValidatorName      func(consensus.ID) string
	Trace              Tracers
}
