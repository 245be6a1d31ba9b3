//go:build wide

package growth

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

type (
	config      = node.Config[kvledger.State, kvledger.Tx]
	cluster     = nodetest.Cluster[kvledger.State, kvledger.Tx]
	application = kvledger.App[transaction]
	transaction struct{ N uint64 }
)

const joinTime = "milliseconds of a join"

// simulate runs a script on validators and one full node, with round trips of 100 ms. It starts no node.
func simulate(t *testing.T, protocol string, validators int, app application, script func(*cluster)) {
	simulateWith(t, protocol, validators, 1, app, script)
}

func simulateWith(t *testing.T, protocol string, validators, fullNodes int, app application, script func(*cluster)) {
	simulateOn(t, simnet.Config{Latency: 50 * time.Millisecond, WindowBytes: 1 << 20}, protocol, validators, fullNodes, app, script)
}

func simulateOn(t testing.TB, links simnet.Config, protocol string, validators, fullNodes int, app application, script func(*cluster)) {
	entry, err := builtin.Catalog().Lookup(protocol)
	require.NoError(t, err)
	app.Name = "growth"
	if app.Execute == nil {
		app.Execute = func(*kvledger.Context, transaction) error { return nil }
		app.Charge = func(*kvledger.Context) error { return nil }
	}
	open := func(ctx context.Context, g chain.Genesis, st store.Store) (config, error) {
		return openApp(ctx, app, g, st)
	}
	setup := nodetest.Setup{Validators: validators, FullNodes: fullNodes, Engine: entry.Engine, Net: links}
	require.NoError(t, nodetest.Simulate(1, setup, open, func(c *cluster) {
		c.Timeout = time.Hour
		script(c)
	}))
}

func openApp[T any](ctx context.Context, app kvledger.App[T], g chain.Genesis, st store.Store) (config, error) {
	cfg, err := app.Open(ctx, spec.Node{Genesis: g, Store: st})
	cfg.K = 8
	return cfg, err
}

// join runs a state sync on machine i, which stays down.
func join(c *cluster, i int) (milliseconds int, _ error) {
	cfg, err := c.Config(c.Ctx, i)
	c.Must(err)
	began := env.Now(c.Ctx)
	_, err = node.Join(c.Ctx, cfg)
	took := env.Since(c.Ctx, began)
	c.Crash(i)
	return int(took.Milliseconds()), err
}
