package client_test

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/replica"
	"github.com/synodkit/synod/node/kvledger/client"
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

func TestWalletsWithOneKeyBehindABalancer(t *testing.T) {
	const nodes, wallets, rounds = 3, 2, 3
	for _, protocol := range []string{"tendermint", "leaderschedule"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			a := must(app.New(giftApp().Spec()))
			h := must(home.New(a.Params(home.Params{Nodes: nodes, Slot: 40 * time.Millisecond, Start: time.Now()}, nil)))
			var s *site
			var addresses []string
			var backends []http.Handler
			for i, keys := range h.Nodes {
				s = &site{T: t, app: giftApp(), dial: addresses, config: replica.Config{
					App: a, Name: home.NodeName(i), Genesis: h.Genesis, Keys: keys, Consensus: protocol, Public: true, Tuning: home.Tuning{Depth: 30},
				}}
				s.start()
				addresses = append(addresses, s.replica.Load().Address())
				backends = append(backends, s.proxy())
			}
			var turn atomic.Int32
			var senders sync.WaitGroup
			for range wallets {
				c := s.client(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
					backends[turn.Add(1)%nodes].ServeHTTP(w, r)
				})
				for range rounds {
					senders.Go(func() { s.pay(c, one("bob")) })
				}
			}
			senders.Wait()
			s.pay(s.client(nil), one("carol")) // this node then has all earlier payments
			require.EqualValues(t, wallets*rounds, s.total("bob"))
		})
	}
}
