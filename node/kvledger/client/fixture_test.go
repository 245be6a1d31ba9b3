package client_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/replica"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) {
	if url := os.Getenv(indexerVariable); url != "" {
		panic(runIndexer(url, os.Args[1]))
	}
	if err := flag.Set("test.parallel", "6"); err != nil { // the tests mostly wait for slots
		panic(err)
	}
	registrytest.NoLeaks(m)
}

type gift struct {
	To      string
	Amount  uint64
	Upgrade bool
}

const (
	received kvledger.Table[string, uint64] = "received"

	feeMax = 100
)

// giftApp adds up what each name has received. A gift of nothing fails.
func giftApp() kvledger.App[gift] {
	return kvledger.App[gift]{
		Name: "gifts", Rules: 1, Tables: []kvledger.Queryable{received},
		Balance: func(c *kvledger.Context, account sign.PublicKey) uint64 { return 1000 - c.Nonce(account) },
		Begin: func(c *kvledger.Context) error {
			c.Emit("begun", fmt.Sprint(c.Height), fmt.Sprint(c.Time.Unix()), "\xff")
			return nil
		},
		Charge: func(c *kvledger.Context) error {
			if c.Fee > feeMax {
				return kvledger.Refusal("cannot pay the fee")
			}
			return nil
		},
		Execute: func(c *kvledger.Context, g gift) error {
			has, _ := received.Get(c, g.To)
			received.Set(c, g.To, has+g.Amount)
			c.Emit("total", fmt.Sprint(has+g.Amount))
			if g.Upgrade {
				return c.Upgrade(1, c.Height+1)
			}
			if g.Amount == 0 {
				return kvledger.Refusal("nothing to give")
			}
			return nil
		},
	}
}

// giftsUnder sets App.Rules. Under 0, equal payments with one nonce are the same transaction.
func giftsUnder(rules uint32) kvledger.App[gift] {
	gifts := giftApp()
	gifts.Rules = rules
	return gifts
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func from(i byte) kvledger.Envelope { return kvledger.Envelope{Key: sign.KeyFromSeed([32]byte{i})} }

// fault answers a request in place of the node, to which it may pass it on.
type fault func(w http.ResponseWriter, r *http.Request, node http.Handler)

// withoutDryRun lets a client send what will fail.
func withoutDryRun(w http.ResponseWriter, r *http.Request, node http.Handler) {
	if r.URL.Path == "/simulate" {
		node = http.NotFoundHandler()
	}
	node.ServeHTTP(w, r)
}

// site is one validator with a public port.
type site struct {
	*testing.T
	app     kvledger.App[gift]
	config  replica.Config
	replica atomic.Pointer[replica.Replica]
	stop    func()
}

func serve(t *testing.T, gifts kvledger.App[gift], protocol string, tuning home.Tuning) *site {
	t.Parallel()
	a := must(app.New(gifts.Spec()))
	founder := giftsUnder(gifts.Rules).Spec()
	founder.Genesis = func(spec.Setup) ([]byte, error) {
		return giftsUnder(gifts.Rules).Genesis(kvledger.Genesis{Rules0: gifts.Rules == 0}), nil
	}
	first := must(app.New(founder))
	h := must(home.New(first.Params(home.Params{Nodes: 1, Slot: 40 * time.Millisecond, Start: time.Now()}, nil)))
	s := &site{T: t, app: gifts, config: replica.Config{
		App: a, Name: "node0", Genesis: h.Genesis, Keys: h.Nodes[0], Consensus: protocol, Store: store.NewMemory(), Public: true, Tuning: tuning,
	}}
	s.start()
	return s
}

func (s *site) start() {
	ctx, cancel := context.WithCancel(context.Background())
	started := make(chan error, 1)
	var running sync.WaitGroup
	running.Go(func() {
		_ = registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			r, err := replica.Listen(ctx, scope, s.config)
			if err == nil {
				err = r.Start(ctx, nil)
				s.replica.Store(r)
			}
			started <- err
			<-ctx.Done()
			return ctx.Err()
		})
	})
	s.stop = func() {
		cancel()
		running.Wait()
	}
	s.Cleanup(s.stop)
	require.NoError(s, <-started)
}

func (s *site) proxy() http.Handler {
	return api.Proxy(func(context.Context) string { return strings.TrimPrefix(s.replica.Load().URL(), "http://") })
}

// url returns that of a proxy, which outlasts restarts of the node. f may be nil.
func (s *site) url(f fault) string {
	node := s.proxy()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f == nil {
			node.ServeHTTP(w, r)
			return
		}
		f(w, r, node)
	}))
	s.Cleanup(proxy.Close)
	return proxy.URL
}

func (s *site) client(f fault) *client.Client {
	c := must(client.New(s.url(f)))
	s.Cleanup(c.Close)
	return c
}

// onFirstPost applies a fault to one submission.
func onFirstPost(f fault) fault {
	var done atomic.Bool
	return func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if r.URL.Path == "/tx" && !done.Swap(true) {
			f(w, r, node)
			return
		}
		node.ServeHTTP(w, r)
	}
}

// interrupted returns a client whose context ends at its first submission, which may reach the node.
func (s *site) interrupted(delivered bool) (context.Context, *client.Client) {
	ctx, cancel := context.WithCancel(s.Context())
	s.Cleanup(cancel)
	interrupt := onFirstPost(func(_ http.ResponseWriter, r *http.Request, node http.Handler) {
		if delivered {
			node.ServeHTTP(httptest.NewRecorder(), r)
		}
		cancel()
	})
	return ctx, s.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if r.URL.Path == "/simulate" { // so that an expired payment gets as far
			node = http.NotFoundHandler()
		}
		interrupt(w, r, node)
	})
}

// crash leaves a payment unfinished in a journal.
func (s *site) crash(journal store.Store, name string, delivered bool, e kvledger.Envelope, g gift) {
	ctx, c := s.interrupted(delivered)
	_, err := client.SendOnce(ctx, c, journal, name, s.app, e, g)
	require.ErrorIs(s, err, client.ErrPending)
}

func (s *site) await(want func(api.Status) bool) api.Status {
	return must(stm.Query(s.Context(), func(tx *stm.Tx) api.Status {
		status := s.replica.Load().Status(tx)
		tx.Check(want(status))
		return status
	}))
}

// total returns what a name has received once nothing is pending.
func (s *site) total(name string) uint64 {
	s.await(func(status api.Status) bool { return status.Mempool.Count == 0 })
	n, _, err := client.Get(s.Context(), s.client(nil), received, name)
	require.NoError(s, err)
	return n
}

func firstBlock(ctx context.Context, c *client.Client, from chain.BlockNo) (client.Block, error) {
	for b, err := range c.Blocks(ctx, from) {
		return b, err
	}
	return client.Block{}, errors.New("neither a block nor an error")
}
