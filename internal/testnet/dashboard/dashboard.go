package dashboard

import (
	"context"
	"embed"
	"io/fs"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/loadcache"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/kvledger/js"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

//go:embed page
var page embed.FS

// The states of a [Node].
const (
	Running = "running"
	Paused  = "paused"
	Down    = "down"
)

// Node is what the controller knows of a node.
type Node struct {
	Name  string `json:"name"` // if empty, the node is asked
	URL   string `json:"url"`
	State string `json:"state"`
	Group int    `json:"group"` // nodes of different groups are partitioned
}

// Account is a funded account whose key the testnet holds.
type Account struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// Config connects a dashboard to a network.
type Config struct {
	Network string
	Nodes   func(ctx context.Context) ([]Node, error) // always in the same order
	Public  bool                                      // answer other machines too; ignored with Control

	// NodeRoutes are served by their paths beside the page, with and without the secret.
	NodeRoutes map[string]http.Handler

	// The other fields are zero for a read-only dashboard.
	Control  Controller
	Secret   string         // from KeepSecret; the controls and the keys work only below the path /Secret/
	Traffic  *stm.Var[bool] // whether transactions are generated; may be nil
	Accounts []Account
	Payees   []Account                  // further names for addresses: those of the nodes' keys
	Keys     map[string]sign.PrivateKey // of the Accounts that are not encrypted
	Genesis  chain.Hash
	Actions  []spec.Action
	Send     func(ctx context.Context, to *api.Client, o Order) (chain.Hash, error) // checks, signs and submits
}

// Dashboard is the handler of the page and its routes.
type Dashboard struct {
	http.Handler
	config    Config
	collector *collector
	shared    stateCache
	latest    atomic.Pointer[state]
}

// Open returns a dashboard whose connections to the nodes end with s.
func Open(s *registry.Scope, c Config) (*Dashboard, error) {
	d := newDashboard(c)
	_, err := registry.Acquire(s, "dashboard", func(context.Context) (*collector, error) { return d.collector, nil },
		func(_ context.Context, c *collector) error { c.close(); return nil })
	return d, err
}

func newDashboard(c Config) *Dashboard {
	d := &Dashboard{config: c, collector: newCollector(c.Nodes), shared: loadcache.New[struct{}](loadcache.Config[state]{Capacity: 1, TTL: 250 * time.Millisecond})}
	switch {
	case c.Control != nil:
		d.Handler = localOnly(d.withControls())
	case c.Public:
		d.Handler = withPolicy(d.site(description{Network: c.Network}))
	default:
		d.Handler = localOnly(d.site(description{Network: c.Network}))
	}
	return d
}

// withControls returns a read-only site, and one with the keys and the controls below the secret.
func (d *Dashboard) withControls() http.Handler {
	c := d.config
	commands := append(d.walletRoutes(), d.sendRoute(),
		api.JSON("POST /api/control/traffic", "", d.switchTraffic), api.JSON("POST /api/control/{fault}", "", d.control))
	var refusals []api.Route
	for _, route := range commands {
		refusals = append(refusals, withoutSecret(route))
	}
	readOnly := description{Network: c.Network, Genesis: c.Genesis, Accounts: c.Accounts, Payees: c.Payees}
	full := readOnly
	readOnly.ControlsAt = linkAdvice
	full.Controls = true
	for _, a := range c.Actions {
		full.Actions = append(full.Actions, action{a.Name, a.Fields})
	}
	return bySecret(c.Secret, d.site(full, commands...), d.site(readOnly, refusals...))
}

// site serves the page, the routes that only read, and further routes.
func (d *Dashboard) site(about description, further ...api.Route) http.Handler {
	routes := []api.Route{
		api.JSON("GET /api/state", "", func(r *http.Request) (state, error) { return d.state(r.Context()) }),
		api.JSON("GET /api/network", "", func(*http.Request) (description, error) { return about, nil }),
		api.JSON("GET /api/find", "", d.find),
		api.JSON("GET /api/timeline", "", d.timeline),
	}
	files, _ := fs.Sub(page, "page") // the name is valid
	mux := http.NewServeMux()
	mux.Handle("GET /", http.FileServerFS(files))
	module := http.FileServerFS(js.Files())
	mux.Handle("GET /synod.js", module)
	mux.Handle("GET /synod/", module)
	for _, route := range append(routes, further...) {
		mux.Handle(route.Pattern, route.Handler)
	}
	outer := http.NewServeMux() // in mux, a path without a method would conflict with "GET /"
	outer.Handle("/", http.MaxBytesHandler(mux, 256<<10))
	for path, handler := range d.config.NodeRoutes {
		outer.Handle(path, handler)
	}
	return outer
}

func (d *Dashboard) state(ctx context.Context) (state, error) {
	// A viewer that leaves must not make the nodes look silent to the others. Each step has a timeout.
	s, err := d.shared.Get(env.WithoutCancel(ctx), struct{}{}, d.collector.collect)
	if d.config.Traffic != nil {
		s.Traffic = new(d.config.Traffic.Load(ctx))
	}
	if err == nil {
		d.latest.Store(&s)
	}
	return s, err
}

// recentNodes returns the nodes as the page last saw them, so that a look-up does not wait for a
// node that hangs.
func (d *Dashboard) recentNodes(ctx context.Context) ([]nodeState, error) {
	if s := d.latest.Load(); s != nil && env.Since(ctx, time.UnixMilli(s.Millis)).Abs() < 5*nodeTimeout {
		return s.Nodes, nil
	}
	s, err := d.state(ctx)
	return s.Nodes, err
}

type description struct {
	Network    string     `json:"network"`
	Genesis    chain.Hash `json:"genesis,omitzero"`
	Controls   bool       `json:"controls"`
	ControlsAt string     `json:"controls_at,omitempty"` // where to find them, if only the secret is missing
	Accounts   []Account  `json:"accounts"`
	Payees     []Account  `json:"payees"`
	Actions    []action   `json:"actions"`
}

type action struct {
	Name   string       `json:"name"`
	Fields []spec.Field `json:"fields"`
}

// stateCache is a loadcache.Cache that importers need not compile.
type stateCache interface {
	Get(context.Context, struct{}, func(context.Context) (state, error)) (state, error)
}
