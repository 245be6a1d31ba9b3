package up

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"strings"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/internal/testnet/fault"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/replica"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// driverConfig describes the nodes of a network.
type driverConfig struct {
	App  *app.App
	Home home.Home // a child process needs its Dir
	Settings
	Transport string
	InMemory  bool // nodes in this process do not use their folders' stores
	Children  int  // so many of the last nodes are child processes

	// BasePort is the first node's HTTP port, or 0 for any ports. If it is nil, each node prefers the
	// ports in its configuration.
	BasePort *int

	Log    slog.Handler
	Stderr io.Writer // must be safe for concurrent use
}

// newDriver returns the driver of a network.
func newDriver(c driverConfig) cluster.Driver {
	stores := make([]store.Store, len(c.Home.Nodes)-c.Children)
	for i := range stores {
		if c.InMemory {
			stores[i] = store.NewMemory()
		}
	}
	return func(ctx context.Context, l cluster.Launch) (exit cluster.Exit, err error) {
		cfg, err := c.replica(l)
		if err != nil {
			return exit, err
		}
		if l.Index >= len(stores) {
			return c.runChild(ctx, l, cfg)
		}
		cfg.Store, cfg.Sharers = stores[l.Index], len(stores)+1
		exit, err = c.runLocal(ctx, l, cfg)
		return exit, folder.WithWayOut(err, c.App, folder.Place{Home: c.Home.NodeDir(l.Index)})
	}
}

func (c driverConfig) replica(l cluster.Launch) (replica.Config, error) {
	cfg := replica.Config{
		App: c.App, Name: home.NodeName(l.Index), Genesis: c.Home.Genesis, Keys: c.Home.Nodes[l.Index],
		Transport: libp2p.Transport(c.Transport), Log: c.Log, Faults: fault.New(l.Faults), AnyHTTP: c.BasePort == nil,
		Join: l.Index >= len(c.Home.Genesis.Keys), // it may have been added after the others pruned
	}
	listen, web := home.P2PPort+l.Index, home.HTTPPort+l.Index
	if c.Home.Dir != "" {
		switch file, err := home.ReadConfig(c.Home.NodeDir(l.Index)); {
		case err == nil:
			cfg.Tuning, cfg.Attachments = file.Tuning, file.Attachments
			listen, web = file.Ports()
		case !errors.Is(err, fs.ErrNotExist): // a node in this process needs none
			return cfg, err
		}
	}
	if c.BasePort != nil {
		if listen, web = 0, *c.BasePort; web > 0 {
			web += l.Index
		}
	}
	cfg.Listen, cfg.HTTP = home.Loopback(c.Transport, listen), fmt.Sprint("127.0.0.1:", web)
	if l.Previous.URL != "" {
		cfg.Listen, _, _ = strings.Cut(l.Previous.Address, "/p2p/")
		cfg.HTTP, cfg.AnyHTTP = strings.TrimPrefix(l.Previous.URL, "http://"), true
	}
	return c.Apply(cfg), nil
}

var errKilled = errors.New("killed")

func (c driverConfig) runLocal(ctx context.Context, l cluster.Launch, cfg replica.Config) (cluster.Exit, error) {
	running, stop := env.WithCancelCause(ctx)
	defer stop(nil)
	dir := ""
	if c.Home.Dir != "" {
		dir = c.Home.NodeDir(l.Index)
	}
	err := registry.Run(running, func(ctx context.Context, s *registry.Scope) error {
		r, err := folder.Listen(ctx, s, dir, cfg, c.Stderr)
		if err != nil {
			return err
		}
		if err := r.Start(ctx, l.Dial); err != nil {
			return err
		}
		n, err := stm.Query(ctx, r.Node)
		if err != nil {
			return err
		}
		return l.Up(ctx, cluster.Instance{
			Endpoints: cluster.Endpoints{Address: r.Address(), URL: r.URL()}, Handle: cluster.Direct{Node: n},
			Kill:      func(ctx context.Context) error { defer stop(errKilled); return cfg.Faults.BreakStore(ctx, errKilled) },
			SetPaused: cfg.Faults.SetPaused, Inject: cfg.Faults.Inject,
		})
	}, registry.WithName(cfg.Name))
	if refused, ok := errors.AsType[*net.OpError](err); ok && refused.Op == "listen" && c.BasePort != nil {
		err = fmt.Errorf("--base-port %d: %w", *c.BasePort, err)
	}
	return cluster.Exit{Killed: errors.Is(context.Cause(running), errKilled)}, err
}
