package client_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

// pay fails instead of waiting for ever.
func (s *site) pay(c *client.Client, g gift) {
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
	defer cancel()
	_, err := client.Send(ctx, c, s.app, from(1), g)
	assert.NoError(s, err)
}

// laggard returns a node of the same chain that stays at the genesis.
func (s *site) laggard() http.Handler {
	other := &site{T: s.T, app: s.app, config: s.config}
	other.config.Store = store.NewMemory()
	other.config.Keys.Leader = home.Keys{}.Leader
	other.start()
	return other.proxy()
}

func TestNonceOfALaggingNode(t *testing.T) {
	for name, test := range map[string]struct {
		rules     uint32
		restarted bool
		amount    uint64
	}{
		"an equal payment":                 {amount: 1},
		"another payment after a restart":  {restarted: true, amount: 2},
		"an equal payment after a restart": {rules: 1, restarted: true, amount: 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := serve(t, giftsUnder(test.rules), "tendermint", home.Tuning{})
			laggard := s.laggard()
			var misled atomic.Int32
			balancer := func(w http.ResponseWriter, r *http.Request, node http.Handler) {
				if (strings.HasPrefix(r.URL.Path, "/account/") || r.URL.Path == "/tx") && misled.Add(-1) >= 0 {
					node = laggard
				}
				node.ServeHTTP(w, r)
			}
			c := s.client(balancer)
			s.pay(c, one("bob"))
			if test.restarted {
				c = s.client(balancer)
			}
			misled.Store(2)
			s.pay(c, gift{To: "bob", Amount: test.amount})
			require.Equal(t, 1+test.amount, s.total("bob"))
		})
	}
}

// startNetwork runs validators on a network in memory, and returns the routes that a wallet needs of each.
func startNetwork(ctx context.Context, t *testing.T, s *registry.Scope, gifts kvledger.App[gift], protocol string, size int, slot time.Duration) (nodes []http.Handler) {
	a := must(app.New(gifts.Spec()))
	h := must(home.New(a.Params(home.Params{Nodes: size, Slot: slot, Start: time.Now()}, nil)))
	network := simnet.New(simnet.Config{Latency: 30 * time.Millisecond})
	var earlier []string
	for i, keys := range h.Nodes {
		name := home.NodeName(i)
		n, err := a.Start(ctx, s, app.Config{
			Name: name, Genesis: h.Genesis, Key: keys.Leader, HostKey: keys.Host, Consensus: protocol, Store: store.NewMemory(), Tuning: home.Tuning{Depth: 10},
		}, func(app.Transport) (node.Network, error) {
			return network.Join(ctx, p2p.PeerID(name), simnet.NodeConfig{})
		}, app.Links{Dial: earlier})
		require.NoError(t, err)
		earlier = append(earlier, name)
		ledger := api.JSON("GET /ledger", "", func(r *http.Request) (app.Ledger, error) { return n.Ledger(r.Context()) })
		query := api.JSON("GET /query/{key...}", "", func(r *http.Request) (api.Value, error) { return n.Query(r.Context(), r.PathValue("key")) })
		nodes = append(nodes, api.NewHandler(n, api.Extra{Metrics: http.NotFoundHandler(), Routes: []api.Route{ledger, query}}))
	}
	return nodes
}

// clientInMemory returns a client of a handler that needs no socket, so that virtual time can pass.
func clientInMemory(t *testing.T, h http.Handler) *client.Client {
	c := must(client.New("http://node.example"))
	c.UseTransport(httptest.NewTestServer(t, h).Client().Transport)
	return c
}

func TestWalletsWithOneKeyBehindABalancer(t *testing.T) {
	for _, protocol := range []string{"tendermint", "leaderschedule"} {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				over := errors.New("the test is over")
				require.ErrorIs(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
					payThroughABalancer(t, startNetwork(ctx, t, s, giftApp(), protocol, 3, 200*time.Millisecond))
					return over
				}), over)
			})
		})
	}
}

func payThroughABalancer(t *testing.T, nodes []http.Handler) {
	const wallets, rounds = 2, 3
	s := &site{T: t, app: giftApp()}
	var turn atomic.Int32
	balancer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		nodes[int(turn.Add(1))%len(nodes)].ServeHTTP(w, r)
	})
	var senders sync.WaitGroup
	for range wallets {
		c := clientInMemory(t, balancer)
		for range rounds {
			senders.Go(func() { s.pay(c, one("bob")) })
		}
	}
	senders.Wait()
	direct := clientInMemory(t, nodes[0])
	s.pay(direct, one("carol")) // this node then has all earlier payments
	total, _, err := client.Get(t.Context(), direct, received, "bob")
	require.NoError(t, err)
	require.EqualValues(t, wallets*rounds, total)
}
