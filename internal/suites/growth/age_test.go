//go:build wide

package growth

import (
	"bytes"
	"context"
	"iter"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/light/lighthttp"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const (
	restartReads  = "certificates read in a restart"
	catchUpReads  = "certificates read in a return after pruning, beside the host's one pass"
	lightRequests = "requests of a light client"
)

// restaking changes the validators in each block.
func restaking() application {
	return application{Begin: func(c *kvledger.Context) error {
		v := c.Validators()[0]
		return c.SetWeight(v.Key, v.Weight+1)
	}}
}

// agedChain measures a chain of so many validator changes.
func agedChain(protocol string) func(*testing.T, int) costs {
	return func(t *testing.T, changes int) costs {
		found := costs{}
		var warned bool
		simulate(t, protocol, 1, restaking(), func(c *cluster) {
			var reads int
			c.Tune = func(i int, cfg *config, _ *catalog.EngineConfig) {
				cfg.Retain = 40
				if i == 1 {
					cfg.Store = scanCounter{cfg.Store, &reads}
				}
			}
			readsOfARun := func() int {
				reads = 0
				c.Start(1)
				c.Reach(c.Height(0)+5, 1)
				c.Stop(1)
				return reads
			}
			c.Start(0)
			c.Reach(chain.BlockNo(changes), 0)
			found[lightRequests] = verifyOverHTTP(c, protocol, lighthttp.Handler(c.Node(0)))
			took, err := join(c, 1)
			c.Must(err)
			found[joinTime] = took
			readsOfARun() // installs the checkpoint
			found[restartReads] = readsOfARun()
			c.Reach(c.Height(0)+100, 0)
			found[catchUpReads] = readsOfARun() - changes
			warned = nodetest.Query(c, func(tx *stm.Tx) bool {
				_, ok := c.Running(tx, 0).Health().Get(tx, health.ValidatorChurn)
				return ok
			})
		})
		require.Less(t, found[joinTime], 10_000)
		require.Equal(t, changes > 256, warned)
		return found
	}
}

// scanCounter counts the certificates that scans return.
type scanCounter struct {
	store.Store
	count *int
}

func (s scanCounter) Scan(from, to []byte) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) {
		for e, err := range s.Store.Scan(from, to) {
			if bytes.HasPrefix(e.Key, []byte("node/certificate/")) {
				*s.count++
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

// directTransport calls a handler without a socket.
type directTransport struct {
	http.Handler
	requests int
}

func (d *directTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	d.requests++
	w := httptest.NewRecorder()
	d.ServeHTTP(w, r)
	return w.Result(), nil
}

func verifyOverHTTP(c *cluster, protocol string, server http.Handler) (requests int) {
	entry, err := builtin.Catalog().Lookup(protocol)
	c.Must(err)
	verifier, err := light.NewVerifier(entry.Protocol, c.Genesis)
	c.Must(err)
	transport := &directTransport{Handler: server}
	source := lighthttp.Source{URL: "http://localhost", Client: &http.Client{Transport: transport}}
	client, err := light.New(light.Config{Genesis: c.Genesis, Verifier: verifier, Source: source, TrustPeriod: light.Forever})
	c.Must(err)
	_, err = client.Verify(c.Ctx, 0)
	c.Must(err)
	return transport.requests
}

// withoutPages is a network whose peers lack the snapshot protocol, as in v0.2.0.
type withoutPages struct{ node.Network }

func (n withoutPages) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	if strings.Contains(protocol, "snapshot-parts") {
		return nil, p2p.ErrGone
	}
	return n.Network.Open(ctx, peer, protocol)
}

func TestSourcesWithoutPages(t *testing.T) {
	simulate(t, "tendermint", 1, restaking(), func(c *cluster) {
		c.Start(0)
		c.Reach(40, 0)
		verifyOverHTTP(c, "tendermint", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.URL.RawQuery = "after=" + r.URL.Query().Get("after")
			lighthttp.Handler(c.Node(0)).ServeHTTP(w, r)
		}))
		c.BeforeStart = func(_ int, cfg *config) { cfg.Network = withoutPages{cfg.Network} }
		_, err := join(c, 1)
		c.Must(err)
	})
}
