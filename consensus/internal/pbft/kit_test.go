package pbft_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

func bothProtocols(t *testing.T, test func(t *testing.T, p host.Protocol)) {
	t.Run("modsmart", func(t *testing.T) { test(t, modsmart.Protocol()) })
	t.Run("smartbft", func(t *testing.T) { test(t, smartbft.Protocol()) })
}

// cluster is four simulated members that order words. They are idle without any.
type cluster struct {
	*assure.Network
	*require.Assertions
	ctx context.Context

	spares  int
	busy    bool                             // there is always work
	omits   func(node int, word string) bool // from its proposals
	refuses func(node int, word string) bool // if it is forwarded
	changes map[uint64][]consensus.Member    // by height
	tune    func(node int, c *host.Config)

	apps    map[int]*wordApp
	configs map[int]host.Config
	makers  string // the node that built each height
	failed  int    // how often a node has entered a round above 0
}

type inSimulation struct{ *testing.T }

func (inSimulation) FailNow() { panic("assertion failed") }

func (c *cluster) run(t *testing.T, p host.Protocol, test func()) {
	c.Assertions, c.apps, c.configs = require.New(inSimulation{t}), map[int]*wordApp{}, map[int]host.Config{}
	nodes := assure.Cluster{Protocol: p, Members: 4, Spares: c.spares, Configure: c.configure}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return nodes.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			c.Network, c.ctx = n, ctx
			test()
			return nil
		})
	}).Err)
}

func (c *cluster) configure(node int, config *host.Config) {
	app := &wordApp{cluster: c, node: node, pending: stm.NewVar[[]string](nil)}
	config.App, config.Empty, config.SnapshotEvery, config.Keep = app, -1, 5, 5
	config.Work = func(tx *stm.Tx) bool { return c.busy || len(app.pending.Get(tx)) > 0 }
	config.Events = func(_ context.Context, e host.Event) {
		if e.Kind == host.EventRound && e.Round > 0 {
			c.failed++
		}
	}
	if c.tune != nil {
		c.tune(node, config)
	}
	c.apps[node], c.configs[node] = app, *config
}

func (c *cluster) sleep(d time.Duration) { c.NoError(env.Sleep(c.ctx, d)) }

func (c *cluster) replica(node int) *host.Replica {
	r, err := stm.Query(c.ctx, func(tx *stm.Tx) *host.Replica { return c.Replica(tx, node) })
	c.NoError(err)
	return r
}

func (c *cluster) status(node int) host.Status {
	s, err := stm.Query(c.ctx, c.replica(node).Status)
	c.NoError(err)
	return s
}

func (c *cluster) submit(word string, nodes ...int) {
	for _, node := range nodes {
		c.NoError(c.apps[node].add(c.ctx, word))
	}
}

// advance waits for so many more heights.
func (c *cluster) advance(heights int, nodes ...int) {
	c.NoError(c.Reach(c.ctx, uint64(len(c.makers)+heights), nodes...))
}

// wordApp is a host.RequestPool and a host.Snapshotter. A payload is its maker's number and words.
type wordApp struct {
	consensus.App // Snapshot and Restore are never called
	*cluster
	node     int
	pending  *stm.Var[[]string]
	applied  []string
	dropped  int
	added    int
	restored uint64
}

func (a *wordApp) edit(ctx context.Context, change func([]string) []string) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		a.pending.Set(tx, change(slices.Clone(a.pending.Get(tx))))
		return nil
	})
}

func (a *wordApp) add(ctx context.Context, word string) error {
	if slices.Contains(a.pending.Load(ctx), word) || slices.Contains(a.applied, word) {
		return nil
	}
	return a.edit(ctx, func(words []string) []string { return append(words, word) })
}

func (a *wordApp) remove(ctx context.Context, gone func(string) bool) error {
	return a.edit(ctx, func(words []string) []string { return slices.DeleteFunc(words, gone) })
}

func (a *wordApp) Prepare(ctx context.Context, _ uint64, _ int) ([]byte, error) {
	payload := fmt.Append(nil, a.node)
	for _, word := range a.pending.Load(ctx) {
		if a.omits == nil || !a.omits(a.node, word) {
			payload = fmt.Append(payload, " ", word)
		} else if err := env.Sleep(ctx, 400*time.Millisecond); err != nil { // just fast enough for the round timer
			return nil, err
		}
	}
	return payload, nil
}

// Validate accepts all payloads of its own, so that invalid ones are proposed.
func (a *wordApp) Validate(_ context.Context, _ uint64, payload []byte) error {
	if bytes.Contains(payload, []byte("invalid")) && !bytes.HasPrefix(payload, fmt.Append(nil, a.node)) {
		return assure.ErrInvalid
	}
	return nil
}

func (a *wordApp) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	words := strings.Fields(string(d.Payload))
	a.applied = append(a.applied, words[1:]...)
	if int(d.Height) > len(a.makers) {
		a.makers += words[0]
	}
	outcome := consensus.Outcome{State: fmt.Append(nil, a.applied), Members: a.changes[d.Height]}
	return outcome, a.remove(ctx, func(word string) bool { return slices.Contains(words, word) })
}

func (a *wordApp) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	return host.SnapshotBytes(strings.Join(a.applied, " ")), nil
}

func (a *wordApp) RestoreSnapshot(_ context.Context, height uint64, r io.Reader) error {
	raw, err := io.ReadAll(r)
	a.applied, a.restored = strings.Fields(string(raw)), height
	return err
}

const urgentWord = "urgent"

func (a *wordApp) PendingRequests(ctx context.Context, _ int) (requests []host.Request, _ error) {
	for _, word := range a.pending.Load(ctx) {
		requests = append(requests, host.Request{ID: chain.HashOf([]byte(word)), Raw: []byte(word), Urgent: word == urgentWord})
	}
	return requests, nil
}

func (a *wordApp) AddRequest(ctx context.Context, _ consensus.ID, request []byte) error {
	if a.added++; string(request) == "slow" {
		return env.Sleep(ctx, time.Second)
	}
	if a.refuses != nil && a.refuses(a.node, string(request)) {
		return nil
	}
	return a.add(ctx, string(request))
}

func (a *wordApp) DropRequest(ctx context.Context, id chain.Hash) error {
	a.dropped++
	return a.remove(ctx, func(word string) bool { return chain.HashOf([]byte(word)) == id })
}
