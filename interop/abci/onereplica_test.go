package abci

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/embedded"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Two validators of a chain, a service or an ABCI application lose their quorum, run short of disk space,
// and get an older store. Each program must name the same causes, and recover.
func TestEveryProgramNamesTheSameCause(t *testing.T) {
	t.Parallel()
	for name, newProgram := range map[string]func(*testing.T) program{"chain": chainProgram, "service": serviceProgram, "abci": abciProgram} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, network := newProgram(t), simnet.New(simnet.Config{Latency: time.Millisecond})
			first, second := newSite(t, p, network, 0), newSite(t, p, network, 1)
			require.NoError(t, first.start())
			require.NoError(t, second.start())
			first.expectHealthy()
			older := copyOf(t, first.disk)

			second.stop()
			first.expect(health.NoQuorum, 2, `no quorum`)
			first.expectMetric(`stalled`, `1`)
			require.NoError(t, second.start())
			first.expectHealthy()

			first.disk.usedMiB.Store(950)
			first.expect(health.DiskFull, 1, `^the store's disk has 50 of 1000 MiB free`)
			first.disk.usedMiB.Store(0)
			first.expectHealthy()

			first.stop()
			require.NoError(t, first.start())
			first.stop()
			newest := first.disk.Store
			first.disk.Store = older
			err := first.start()
			require.ErrorIs(t, err, recovery.ErrStale)
			require.Regexp(t, `the store has lost data.*: it is at generation \d+, but .* says \d+; put back the store`, err.Error())
			first.disk.Store = newest
			require.NoError(t, first.start())
			first.expectHealthy()
		})
	}
}

// program starts the replica of a site in a scope, and sets the site's conditions and metrics.
type program func(context.Context, *registry.Scope, *site) error

func chainProgram(*testing.T) program {
	g := chain.Genesis{Network: "test", Start: time.Now().UTC().Truncate(time.Second), SlotLength: 200 * time.Millisecond}
	g.Keys = [][]byte{update(0, 0).PubKeyBytes, update(1, 0).PubKeyBytes}
	return func(ctx context.Context, s *registry.Scope, at *site) error {
		ledger, initial, err := coin.NewLedger(g)
		if err != nil {
			return err
		}
		c := embedded.Config{Store: at.disk, GenerationFile: filepath.Join(at.dir, "generation"), Metrics: at.newRegistry(), Logger: slog.New(slog.DiscardHandler)}
		n, err := embedded.Start(ctx, s, c, func(st store.Store) (node.Config[coin.State, coin.Transfer], error) {
			engine, err := hosted.New(tendermint.Protocol(), hosted.Config{Genesis: g, Key: testKey(at.index), Store: st})
			return node.Config[coin.State, coin.Transfer]{
				Genesis: g, K: 10, Ledger: ledger, Initial: initial, Engine: engine,
				Network: at.network, Dial: []string{siteAddress(1 - at.index)}, Peers: peers.NewLedger(peers.Config{}),
			}, err
		})
		at.conditions = func() ([]health.Condition, error) { return stm.Query(ctx, n.Health().Conditions) }
		return err
	}
}

type echo struct{ *service.Value[int] }

func (echo) Apply(_ context.Context, _ uint64, command int) (int, error) { return command, nil }

func serviceProgram(*testing.T) program {
	return func(ctx context.Context, s *registry.Scope, at *site) error {
		n, err := service.NewNode(ctx, s, service.NodeConfig{Network: at.network, Store: at.disk, Key: testKey(at.index), GenerationDir: at.dir})
		if err != nil {
			return err
		}
		r, err := service.Open(ctx, s, service.Config{
			Node: n, Peers: []string{siteAddress(0), siteAddress(1)}, Protocol: tendermint.Protocol(),
			Timeout: 300 * time.Millisecond, Metrics: at.newRegistry(),
		}, echo{service.NewValue(0)})
		if err != nil {
			return err
		}
		s.Go("a decision", func(ctx context.Context) error {
			_, err := r.Propose(ctx, 1)
			for errors.Is(err, service.ErrNoSpace) && env.Sleep(ctx, 100*time.Millisecond) == nil { // the scenario has filled a disk meanwhile
				at.t.Logf("validator %d proposes again after: %v", at.index, err)
				_, err = r.Propose(ctx, 1)
			}
			return err
		})
		at.conditions = func() ([]health.Condition, error) {
			status, err := stm.Query(ctx, r.Status)
			return status.Conditions, err
		}
		return nil
	}
}

func abciProgram(t *testing.T) program {
	base, apps := newCluster(t, tendermint.Protocol(), 2).base, []string{serveApp(t, &journal{}), serveApp(t, &journal{})}
	return func(ctx context.Context, s *registry.Scope, at *site) error {
		c := base
		c.App, c.Key, c.Store, c.Network = apps[at.index], testKey(at.index), at.disk, at.network
		c.Peers, c.GenerationFile = []string{siteAddress(1 - at.index)}, filepath.Join(at.dir, "generation")
		c.Metrics = func(r prometheus.Registerer) {
			r.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: "added"}))
		}
		n, err := New(c)
		if err != nil {
			return err
		}
		at.metrics = n.Handler()
		assert.Contains(t, answerOf(at.metrics, "/metrics").Body.String(), "synod_added 0")
		at.conditions = func() (all []health.Condition, err error) {
			err = json.Unmarshal(answerOf(at.metrics, "/conditions").Body.Bytes(), &all)
			return all, err
		}
		s.Go("node", n.Run)
		return stm.Do(ctx, func(tx *stm.Tx) error {
			tx.Check(n.replica.Get(tx) != nil)
			return nil
		})
	}
}

// site is the machine of one validator.
type site struct {
	t       *testing.T
	program program
	net     *simnet.Net
	index   int
	dir     string
	disk    *sharedDisk

	// These belong to the last start.
	network    *simnet.Node
	conditions func() ([]health.Condition, error)
	metrics    http.Handler
	stop       func()
}

func newSite(t *testing.T, p program, net *simnet.Net, index int) *site {
	return &site{t: t, program: p, net: net, index: index, dir: t.TempDir(), disk: &sharedDisk{Store: store.NewMemory()}}
}

func siteAddress(index int) string { return string(service.IDOf(testKey(index).Public())) }

func (at *site) newRegistry() *prometheus.Registry {
	r := prometheus.NewRegistry()
	at.metrics = promhttp.HandlerFor(r, promhttp.HandlerOpts{})
	return r
}

func (at *site) start() error {
	network, err := at.net.Join(at.t.Context(), service.ID(siteAddress(at.index)), simnet.NodeConfig{})
	require.NoError(at.t, err)
	at.network = network
	ctx, cancel := context.WithCancel(at.t.Context())
	results := make(chan error, 2)
	var running sync.WaitGroup
	running.Go(func() {
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			if err := at.program(ctx, s, at); err != nil {
				return err
			}
			results <- nil
			<-ctx.Done()
			return nil
		})
		at.t.Logf("validator %d has ended: %v", at.index, err)
		network.Leave()
		results <- err
	})
	at.stop = func() {
		cancel()
		running.Wait()
	}
	at.t.Cleanup(at.stop)
	return <-results
}

func (at *site) eventually(check func(*assert.CollectT, []health.Condition)) {
	at.t.Helper()
	require.EventuallyWithT(at.t, func(t *assert.CollectT) {
		all, err := at.conditions()
		require.NoError(t, err)
		check(t, all)
	}, patience, 50*time.Millisecond)
}

func (at *site) expectHealthy() {
	at.t.Helper()
	at.expectMetric(`consensus_decided_total`, `[1-9]`)
	at.eventually(func(t *assert.CollectT, all []health.Condition) { require.Empty(t, all) })
	at.expectMetric(`ready`, `1`)
}

// expect waits for a condition, and for its severity in the metric "health".
func (at *site) expect(kind health.Kind, severity int, cause string) {
	at.t.Helper()
	at.eventually(func(t *assert.CollectT, all []health.Condition) {
		i := slices.IndexFunc(all, func(c health.Condition) bool { return c.Kind == kind })
		require.NotEqual(t, -1, i, "no %s among %v", kind, all)
		require.Regexp(t, cause, all[i].Cause)
		require.NotEmpty(t, all[i].Remedy)
	})
	at.expectMetric(fmt.Sprintf(`health\{.*condition="%s".*\}`, kind), fmt.Sprint(severity))
}

func (at *site) expectMetric(name, value string) {
	at.t.Helper()
	at.eventually(func(t *assert.CollectT, _ []health.Condition) {
		require.Regexp(t, `\nsynod_(service_)?`+name+`(\{.*\})? `+value, answerOf(at.metrics, "/metrics").Body.String())
	})
}

func answerOf(h http.Handler, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w
}

// sharedDisk is a store on a disk of 1000 MiB, which another program fills.
type sharedDisk struct {
	store.Store
	usedMiB atomic.Uint64
}

func (d *sharedDisk) Disk() *store.Disk { return &store.Disk{Space: d.space} }

func (d *sharedDisk) space() (free, total uint64, err error) {
	return (1000 - d.usedMiB.Load()) << 20, 1000 << 20, nil
}

// copyOf is like a snapshot of a store's volume: unlike a restored checkpoint, it has no mark.
func copyOf(t *testing.T, st store.Store) store.Store {
	b, copied := new(store.Batch), store.NewMemory()
	for e, err := range st.Scan(nil, nil) {
		require.NoError(t, err)
		b.Put(e.Key, e.Value)
	}
	_, err := copied.Apply(t.Context(), b, store.Durable)
	require.NoError(t, err)
	return copied
}
