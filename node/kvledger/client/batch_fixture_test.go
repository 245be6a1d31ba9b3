package client_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

const roundTrip = 40 * time.Millisecond

// farChain is a network in virtual time, with slots of a second and a round trip to its clients.
type farChain struct {
	*testing.T
	app   kvledger.App[gift]
	nodes []http.Handler

	mu          sync.Mutex
	requests    map[string]int // by method and first element of the path
	dryRuns     int            // under way
	dryRunsPeak int
}

func onFarChain(t *testing.T, gifts kvledger.App[gift], size int, test func(*farChain)) {
	synctest.Test(t, func(t *testing.T) {
		over := errors.New("the test is over")
		require.ErrorIs(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			nodes := startNetwork(ctx, t, s, gifts, "tendermint", size, time.Second)
			synctest.Sleep(5 * time.Second)
			test(&farChain{T: t, app: gifts, nodes: nodes, requests: map[string]int{}})
			synctest.Sleep(2 * roundTrip) // for the requests of cancelled calls
			return over
		}), over)
	})
}

// client returns one of the first node. f may be nil.
func (c *farChain) client(f fault) *client.Client {
	wallet := clientInMemory(c.T, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.travel(r)
		if f == nil {
			c.nodes[0].ServeHTTP(w, r)
			return
		}
		f(w, r, c.nodes[0])
	}))
	c.Cleanup(wallet.Close)
	return wallet
}

// travel counts a request, and delays it.
func (c *farChain) travel(r *http.Request) {
	dryRuns := 0
	if r.URL.Path == "/simulate" {
		dryRuns = 1
	}
	c.mu.Lock()
	c.requests[r.Method+" /"+strings.Split(r.URL.Path, "/")[1]]++
	c.dryRuns += dryRuns
	c.dryRunsPeak = max(c.dryRunsPeak, c.dryRuns)
	c.mu.Unlock()
	<-time.After(roundTrip) // the link, in virtual time
	c.mu.Lock()
	c.dryRuns -= dryRuns
	c.mu.Unlock()
}

// payOnce sends a gift under a name, and fails instead of waiting for ever.
func (c *farChain) payOnce(ctx context.Context, wallet *client.Client, journal store.Store, name any, e kvledger.Envelope, g gift) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	_, err := client.SendOnce(ctx, wallet, journal, fmt.Sprint(name), c.app, e, g)
	return err
}

// total returns what a name has received, once whatever has been sent is in a block.
func (c *farChain) total(name string) int {
	synctest.Sleep(3 * time.Second)
	n, _, err := client.Get(c.Context(), c.client(nil), received, name)
	require.NoError(c, err)
	return int(n)
}

// together runs calls concurrently, which begin to wait in the order of their numbers.
func together(count int, call func(i int) error) []error {
	errs := make([]error, count)
	var calls sync.WaitGroup
	for i := range count {
		calls.Go(func() { errs[i] = call(i) })
		synctest.Wait()
	}
	calls.Wait()
	return errs
}

// batchOf returns the transactions of a POST /txs, and leaves the request as it was.
func batchOf(r *http.Request) []string {
	body := must(io.ReadAll(r.Body))
	r.Body = io.NopCloser(bytes.NewReader(body))
	var batch api.Batch
	must(0, json.Unmarshal(body, &batch))
	return batch.Txs
}

// withFunds lets all senders together pay fees of feeMax, and give 10 to each name.
func withFunds(gifts kvledger.App[gift]) kvledger.App[gift] {
	spend := func(c *kvledger.Context, name string, amount, limit uint64) error {
		spent, _ := received.Get(c, name)
		if spent+amount > limit {
			return kvledger.Refusal("lacks funds")
		}
		received.Set(c, name, spent+amount)
		return nil
	}
	gifts.Charge = func(c *kvledger.Context) error { return spend(c, "fees", c.Fee, feeMax) }
	gifts.Execute = func(c *kvledger.Context, g gift) error { return spend(c, g.To, g.Amount, 10) }
	return gifts
}
