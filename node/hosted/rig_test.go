package hosted

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// rig is a simulated node whose engine does not run, so that a test can take the place of the consensus
// host. The genesis has the keys 0 to 3, and the simulation begins in presentSlot.
type rig struct {
	*require.Assertions
	ctx   context.Context
	scope *registry.Scope
	disk  *simdisk.Disk
	cfg   Config // with key 0

	given host.Config // to a protocol of spy or logSpy
	tree  *node.Tree  // set by start
}

const presentSlot = 1000

// panicking fails a test from inside a simulation, which runtime.Goexit must not leave.
type panicking struct{ *testing.T }

func (panicking) FailNow() { panic("assertion failed") }

func runRig(t *testing.T, body func(r *rig)) {
	done := errors.New("done")
	result := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			ctx, cancel := env.WithTimeout(ctx, time.Minute)
			defer cancel()
			r := &rig{Assertions: require.New(panicking{t}), ctx: ctx, scope: s, disk: simdisk.New(simdisk.Config{})}
			st, err := r.disk.Open(ctx)
			r.NoError(err)
			g := chain.Genesis{Network: "test", Start: env.Now(ctx).Add(-presentSlot * time.Second).UTC(), SlotLength: time.Second}
			for i := range 4 {
				public := rigKey(i).Public()
				g.Keys = append(g.Keys, public[:])
			}
			r.cfg = Config{Genesis: g, Key: rigKey(0), Store: st}
			body(r)
			return done
		})
	})
	require.ErrorIs(t, result.Err, done)
}

func rigKey(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i + 1)}) }

// spy and logSpy are protocols that show the rig their configuration.
type (
	spy[S any] struct {
		host.Family[S]
		r *rig
	}
	logSpy struct {
		host.Protocol
		r *rig
	}
)

func spyOn[S any](r *rig, f host.Family[S]) host.Protocol { return spy[S]{f, r} }

func (s spy[S]) New(c host.Config) (*host.Replica, error) {
	s.r.given = c
	return s.Family.New(c)
}

func (s logSpy) New(c host.Config) (*host.Replica, error) {
	s.r.given = c
	return s.Protocol.New(c)
}

// heightLedger has the height as its state, and no transactions. It refuses blocks in unluckySlot,
// and drops the last validator at changeHeight.
type heightLedger struct{ genesis chain.Genesis }

const (
	unluckySlot  = 13
	changeHeight = 3
)

func (heightLedger) Parse(raw []byte) (string, error)           { return string(raw), nil }
func (heightLedger) Check(height int, _ string) (int, error)    { return height, nil }
func (heightLedger) Body(int, chain.Slot, []string) []byte      { return nil }
func (heightLedger) Transactions(chain.Block) ([][]byte, error) { return nil, nil }

func (heightLedger) Apply(height int, b chain.Block) (int, error) {
	if b.Header.Slot() == unluckySlot {
		return height, errors.New("unlucky")
	}
	return height + 1, nil
}

func (l heightLedger) EpochAt(height int, _ chain.Slot) (ledger.Epoch, bool) {
	e := ledger.GenesisEpoch(l.genesis)
	if height >= changeHeight {
		e = ledger.Epoch{Number: 1, Validators: e.Validators[:3]}
	}
	return e, true
}

// start starts a node with an engine, but does not run that.
func (r *rig) start(e *node.Engine, err error) *node.Engine {
	r.NoError(err)
	network, err := simnet.New(simnet.Config{}).Join(r.ctx, "node", simnet.NodeConfig{})
	r.NoError(err)
	var started stm.Var[*node.Tree]
	idle := *e
	idle.Run = func(ctx context.Context, t *node.Tree) error {
		started.Store(ctx, t)
		return nil
	}
	_, err = node.Start(r.ctx, r.scope, node.Config[int, string]{
		Genesis: r.cfg.Genesis, K: 10, Ledger: heightLedger{r.cfg.Genesis}, Store: r.cfg.Store, Engine: &idle,
		Network: network, Peers: peers.NewLedger(peers.Config{}), CatchUp: node.CatchUpConfig{TrustPeriod: light.Forever},
	})
	r.NoError(err)
	r.tree, err = stm.Query(r.ctx, func(tx *stm.Tx) *node.Tree {
		tx.Check(started.Get(tx) != nil)
		return started.Get(tx)
	})
	r.NoError(err)
	return e
}

// attach gives an application the tree, as its engine would.
func (r *rig) attach(a *app) {
	a.chain = r.tree
	a.started.Store(r.ctx, r.tree)
}

func (r *rig) tip() chain.Tip {
	tip, err := stm.Query(r.ctx, r.tree.Tip)
	r.NoError(err)
	return tip
}

// decide appends a block in the slot after the tip's. The proof is stored if that changes the validators.
func (r *rig) decide(proof string) chain.Block {
	b, err := r.tree.Make(r.ctx, r.tip().Point.Slot+1)
	r.NoError(err)
	_, err = r.tree.Finalize(r.ctx, b, []byte(proof))
	r.NoError(err)
	return b
}

func (r *rig) put(key string, value []byte) {
	b := new(store.Batch)
	b.Put([]byte(key), value)
	ticket, err := r.cfg.Store.Apply(r.ctx, b, store.Visible)
	r.NoError(err)
	r.NoError(ticket.Wait(r.ctx))
}

func blockAfter(parent chain.Tip, slot chain.Slot, body string) chain.Block {
	fields := chain.Fields{
		Slot: slot, BlockNo: parent.BlockNo + 1, Prev: parent.Point.Hash, BodyHash: chain.HashOf([]byte(body)), BodySize: uint32(len(body)),
	}
	return chain.Block{Header: chain.NewHeader(fields, nil), Body: []byte(body)}
}
