package main

import (
	"context"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// versions answers each command with the version under which it has run.
type versions struct{ *service.Value[int] }

func (versions) Apply(ctx context.Context, _ uint64, _ int) (uint64, error) {
	return service.Version(ctx), nil
}

// founders are three members under Raft. The first has version 1 of the application, and the others have 2.
type founders struct {
	net      *simnet.Net
	stores   []store.Store
	replicas [3]stm.Var[*service.Replica[int, uint64]]
}

func newFounders(stores []store.Store) *founders {
	return &founders{net: simnet.New(simnet.Config{Latency: 10 * time.Millisecond}), stores: stores}
}

func (f *founders) start(s *registry.Scope, i int) (stop func(context.Context)) {
	c := service.Config{Version: min(uint64(i)+1, 2)}
	for k := range f.stores {
		c.Peers = append(c.Peers, string(service.IDOf(keyOf(k).Public())))
	}
	return launch(s, func(ctx context.Context, s *registry.Scope) error {
		network := must(f.net.Join(ctx, p2p.PeerID(c.Peers[i]), simnet.NodeConfig{}))
		defer network.Leave()
		c.Node = must(service.NewNode(ctx, s, service.NodeConfig{Network: network, Store: f.stores[i], Key: keyOf(i)}))
		f.replicas[i].Store(ctx, must(service.Open(ctx, s, c, service.Machine[int, uint64](versions{service.NewValue(0)}))))
		return env.Sleep(ctx, time.Hour)
	})
}

// writeFounders stops the first founder before the last one comes. No command has run.
func writeFounders(ctx context.Context, s *registry.Scope, _ time.Time) []store.Store {
	f := newFounders([]store.Store{store.NewMemory(), store.NewMemory(), store.NewMemory()})
	stopFirst := f.start(s, 0)
	f.start(s, 1)
	must(0, env.Sleep(ctx, 3*time.Second))
	stopFirst(ctx)
	f.start(s, 2)
	must(0, env.Sleep(ctx, 5*time.Second))
	return f.stores
}

// resumeFounders returns the version under which the other two run the first command.
func resumeFounders(ctx context.Context, s *registry.Scope, _ time.Time, stores []store.Store) any {
	f := newFounders(stores)
	f.start(s, 1)
	f.start(s, 2)
	must(0, env.Sleep(ctx, 5*time.Second))
	ctx, cancel := env.WithTimeout(ctx, time.Minute)
	defer cancel()
	return must(f.replicas[1].Load(ctx).Propose(ctx, 0))
}
