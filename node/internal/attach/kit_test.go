package attach_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

type (
	cluster    = nodetest.Cluster[coin.State, coin.Transfer]
	coinNode   = node.Node[coin.State, coin.Transfer]
	config     = node.Config[coin.State, coin.Transfer]
	attachFunc = func(context.Context, *registry.Scope, *coinNode, p2p.Network) ([]mesh.Session, error)
	endpoint   = request.Endpoint[string, string]
)

const fullNode = 4

func kind[Q any](name string) request.Kind[Q, string] {
	return request.Kind[Q, string]{Name: name, Version: 1, QuestionBytes: 64, AnswerBytes: 1 << 17, Within: 10 * time.Second}
}

func reply(ctx context.Context, _ p2p.PeerID, q string) (string, error) {
	switch q {
	case "panic":
		panic("planted")
	case "slow":
		return q, env.Sleep(ctx, 3*time.Second)
	case "large":
		return strings.Repeat("x", 100_000), nil
	}
	return q, nil
}

func serveEcho(ctx context.Context, s *registry.Scope, _ *coinNode, network p2p.Network) ([]mesh.Session, error) {
	e, err := request.NewEndpoint(ctx, s, network, kind[string]("echo"), reply)
	if err != nil {
		return nil, err
	}
	return []mesh.Session{e.Session()}, nil
}

// session returns a session of a numbered protocol, whose sides use their streams as they like.
func session(number int, start, serve func(context.Context, p2p.Conn) error) mesh.Session {
	return mesh.Session{Protocol: kind[string](fmt.Sprint("raw", number)).Protocol(), Start: start, Serve: serve}
}

func returning(sessions ...mesh.Session) attachFunc {
	return func(context.Context, *registry.Scope, *coinNode, p2p.Network) ([]mesh.Session, error) {
		return sessions, nil
	}
}

func idle(ctx context.Context, _ p2p.Conn) error {
	return stm.Do(ctx, func(*stm.Tx) error { return stm.ErrRetry })
}

// hang ignores the end of ctx, and returns once released is true.
func hang(ctx context.Context, released *stm.Var[bool]) error {
	return stm.Await(env.WithoutCancel(ctx), released.Get)
}

func tendermint(t *testing.T) catalog.Entry {
	entry, err := builtin.Catalog().Lookup("tendermint")
	require.NoError(t, err)
	return entry
}

// simulate runs a script on four Tendermint validators and a full node, which are all down at first. Their
// links refuse unknown protocols and limit the streams, as libp2p does.
func simulate(t *testing.T, attachOf func(i int) attachFunc, script func(*cluster)) {
	setup := nodetest.Setup{
		Validators: 4, FullNodes: 1, Engine: tendermint(t).Engine,
		Net: simnet.Config{Latency: 10 * time.Millisecond}, Link: simnet.NodeConfig{Protocols: []string{}, StreamsPeerMax: 32},
	}
	require.NoError(t, nodetest.Simulate(1, setup, nodetest.OpenCoin, func(c *cluster) {
		var err error
		c.Genesis.Ledger, err = coin.EncodeAllocations(nodetest.Funds(2, 1000))
		c.Must(err)
		c.Tune = func(i int, cfg *config, _ *catalog.EngineConfig) { cfg.Attachments = only(attachOf(i)) }
		script(c)
	}))
}

// only returns the list of one attachment, or none for nil.
func only(a attachFunc) []named {
	if a == nil {
		return nil
	}
	return []named{{Name: "only", Start: a}}
}

func always(a attachFunc) func(int) attachFunc { return func(int) attachFunc { return a } }

func startAll(c *cluster) {
	c.Start(c.All()...)
	c.Reach(2, c.All()...)
}

// withClients runs f with so many clients, which dial the validators and know no handshake.
func withClients(c *cluster, count int, f func(*registry.Scope, []*endpoint)) {
	c.Must(registry.Run(c.Ctx, func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		var clients []*endpoint
		for i := range count {
			network, err := c.Net.Join(ctx, p2p.PeerID(fmt.Sprint("client", i)), simnet.NodeConfig{Protocols: []string{}})
			c.Must(err)
			e, err := request.NewEndpoint(ctx, s, network, kind[string]("echo"), nil)
			c.Must(err)
			s.Go("mesh", func(ctx context.Context) error {
				return mesh.Run(ctx, mesh.Config{Network: network, Dial: []string{"n0", "n1", "n2", "n3"}, Sessions: []mesh.Session{e.Session()}})
			})
			clients = append(clients, e)
		}
		f(s, clients)
		return nil
	}))
}

func withClient(c *cluster, f func(*endpoint)) {
	withClients(c, 1, func(_ *registry.Scope, clients []*endpoint) { f(clients[0]) })
}

// warning returns the cause of a node's health.AttachmentFailed, or "".
func warning(c *cluster, i int) string {
	return nodetest.Query(c, func(tx *stm.Tx) string {
		found, _ := c.Running(tx, i).Health().Get(tx, health.AttachmentFailed)
		return found.Cause
	})
}

// requireFullSpeed lets so many slots pass. All nodes must get a block in nearly each, stay ready and blame nobody.
func requireFullSpeed(c *cluster, slots int) {
	before := c.Height(0)
	c.Sleep(time.Duration(slots) * c.Genesis.SlotLength)
	for _, i := range c.All() {
		require.GreaterOrEqual(c, c.Height(i), before+chain.BlockNo(slots)-2, "node %d", i)
		require.NoError(c, nodetest.Query(c, c.Node(i).Health().Ready))
	}
	c.Unblamed(c.All()...)
}
