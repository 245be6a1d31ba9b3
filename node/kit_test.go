package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

// errDone ends a test's scope.
var errDone = errors.New("done")

// replica is a node of these tests, config what it is made of.
type (
	replica = node.Node[state, write]
	config  = node.Config[state, write]
)

var key, name = nodetest.Key, nodetest.ID

// world is a simulated network of nodes.
type world struct {
	*nodetest.Cluster[state, write]
	ended *stm.Var[[]node.PeerEvent] // sessions between honest nodes that have ended
}

func newWorld(ctx context.Context, keys int) world {
	w := world{ended: stm.NewVar[[]node.PeerEvent](nil)}
	setup := nodetest.Setup{Validators: keys, Net: simnet.Config{Latency: 20 * time.Millisecond, Jitter: 10 * time.Millisecond}}
	w.Cluster = nodetest.New(ctx, setup, nodetest.Fixed(config{K: 10, Ledger: registers{}, Trace: node.Tracers{Peer: w.note}}))
	return w
}

// config is node i's, with an empty store and the key of a leader if it is one, which dials the nodes given.
func (w world) config(ctx context.Context, i int, dials ...int) (config, error) {
	for len(w.At) <= slices.Max(append([]int{i}, dials...)) {
		w.Add()
	}
	w.Wipe(i)
	w.At[i].Dial = dials
	return w.Config(ctx, i)
}

// rebind gives cfg a new round-robin engine with a key. A test calls it when it has replaced the store,
// in which the engine records what it signs.
func rebind(cfg *config, key sign.PrivateKey) (err error) {
	cfg.Engine, err = node.RoundRobin(node.RoundRobinConfig{Genesis: cfg.Genesis, Key: key, Store: cfg.Store})
	return err
}

// note keeps what ended between honest nodes.
func (w world) note(ctx context.Context, e node.PeerEvent) {
	if e.Kind == node.Ended && !strings.HasPrefix(string(e.Peer), string(evil)) {
		_ = stm.Do(context.WithoutCancel(ctx), func(tx *stm.Tx) error {
			all := w.ended.Get(tx)
			w.ended.Set(tx, append(all[:len(all):len(all)], e))
			return nil
		})
	}
}

// undisturbed fails if a session between honest nodes has ended.
func (w world) undisturbed(ctx context.Context) error {
	if ended := w.ended.Load(ctx); len(ended) > 0 {
		return fmt.Errorf("honest nodes were cut off: %v", ended[0])
	}
	return nil
}

// mesh starts n nodes, each connected to all others.
func (w world) mesh(ctx context.Context, s *registry.Scope, n int) ([]*replica, error) {
	return w.meshOf(ctx, s, n, func(*config) {})
}

// meshOf is mesh with changed configurations.
func (w world) meshOf(ctx context.Context, s *registry.Scope, n int, change func(*config)) (nodes []*replica, err error) {
	for i := range n {
		cfg, err := w.config(ctx, i, w.All()[:i]...)
		if err != nil {
			return nil, err
		}
		change(&cfg)
		running, err := w.Launch(ctx, s, i, cfg)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, running)
	}
	return nodes, nil
}

// agree waits until all nodes have the same tip, with at least that number.
func agree(ctx context.Context, nodes []*replica, height chain.BlockNo) (chain.Tip, error) {
	return stm.Query(ctx, func(tx *stm.Tx) chain.Tip {
		tip := nodes[0].Tip(tx)
		tx.Check(tip.BlockNo >= height)
		for _, n := range nodes {
			tx.Check(n.Tip(tx) == tip)
		}
		return tip
	})
}

// scoped runs body in a scope that ends with it, whatever still runs there.
func scoped(ctx context.Context, body func(ctx context.Context, s *registry.Scope) error) error {
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		if err := body(ctx, s); err != nil {
			return err
		}
		return errDone
	})
	if err == errDone {
		return nil
	}
	return err
}

// clean fails if a node has recorded a violation.
func clean(ctx context.Context, nodes ...*replica) error {
	for _, n := range nodes {
		vs, err := stm.Query(ctx, n.Violations)
		if err != nil {
			return err
		}
		if len(vs) > 0 {
			return fmt.Errorf("an honest node was accused: %w", vs[0])
		}
	}
	return nil
}
