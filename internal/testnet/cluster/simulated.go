package cluster

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/simcluster"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/fault"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/store"
)

// The simulated machines are in one data centre.
const (
	delayMedian = time.Millisecond
	delayP99    = 10 * time.Millisecond
	idleTimeout = 20 * time.Second
	retransmit  = 200 * time.Millisecond
	diskWrite   = 100 * time.Microsecond
	diskSync    = 2 * time.Millisecond
)

// Simulate runs body in a simulation, and returns a hash of all its steps.
func Simulate(seed uint64, body func(ctx context.Context) error) (uint64, error) {
	r := sim.Run(seed, body)
	return r.Hash, r.Err
}

type machine struct {
	*simcluster.Machine
	files process.MemoryFiles
	net   *simnet.Net
	skew  time.Duration
}

// Simulation is the machines of a simulated network, and the links between them.
type Simulation struct {
	machines []machine
	delay    time.Duration // added to each way
	loss     float64       // the probability that a segment is lost
}

// NewSimulation returns so many machines in ctx's simulation.
func NewSimulation(ctx context.Context, nodes int) *Simulation {
	s, usual := new(Simulation), simnet.LogNormal(delayMedian, delayP99)
	network := simnet.New(simnet.Config{Delay: func(r *rand.Rand) time.Duration { return usual(r) + s.extraDelay(r) }, IdleTimeout: idleTimeout})
	for i := range nodes {
		m := simcluster.NewMachine(ctx, simcluster.Config{Name: home.NodeName(i), Net: network, Disk: simdisk.Config{WriteTime: diskWrite, SyncTime: diskSync}})
		s.machines = append(s.machines, machine{Machine: m, files: process.MemoryFiles{}, net: network})
	}
	return s
}

// extraDelay includes the retransmissions of a segment, as simnet.Config.Loss does for a fixed rate.
func (s *Simulation) extraDelay(r *rand.Rand) time.Duration {
	d := s.delay
	for wait := retransmit; s.loss > 0 && wait < idleTimeout && r.Float64() < s.loss; wait *= 2 {
		d += wait
	}
	return d
}

func (s *Simulation) setSkew(i int, skew time.Duration) {
	if m := &s.machines[i]; skew != m.skew {
		m.StepClock(skew - m.skew)
		m.skew = skew
	}
}

// Restore ends all delay, loss and clock skew.
func (s *Simulation) Restore() {
	s.delay, s.loss = 0, 0
	for i := range s.machines {
		s.setSkew(i, 0)
	}
}

// Driver returns the driver of a network on these machines. Each node gets a copy of common.
func (s *Simulation) Driver(a *app.App, h home.Home, common app.Config) Driver {
	return func(ctx context.Context, l Launch) (Exit, error) {
		m, cfg, shielded := s.machines[l.Index], common, env.WithoutCancel(ctx)
		cfg.Name, cfg.Genesis, cfg.Key, cfg.Faults = m.Name(), h.Genesis, h.Nodes[l.Index].Leader, fault.New(l.Faults)
		cfg.HostKey = h.Nodes[l.Index].Host
		err := m.Start(shielded, func(ctx context.Context) error {
			cfg.Logger = simulatedLogger(ctx, cfg.Name, h.Genesis.Start)
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { return m.boot(ctx, s, a, cfg, l) })
		})
		if err == nil {
			err = m.Wait(ctx)
		}
		cleanup := m.TakeDown(shielded, simcluster.PowerLoss)
		return Exit{Killed: errors.Is(err, simnode.ErrCrashed)}, cmp.Or(cleanup, err)
	}
}

func (m machine) boot(ctx context.Context, s *registry.Scope, a *app.App, cfg app.Config, l Launch) error {
	disk, err := registry.Acquire(s, "disk", m.Disk().Open, func(_ context.Context, st store.Store) error { return st.Close() })
	if err != nil {
		return err
	}
	cfg.Store, cfg.GuardFile = disk.Value(), home.GenerationFile
	bind := func(t app.Transport) (node.Network, error) {
		return m.net.Join(ctx, m.Address(), simnet.NodeConfig{Refuse: t.Refuse})
	}
	n, err := a.Start(m.files.Mount(ctx), s, cfg, bind, app.Links{Dial: l.Dial, Join: l.Index >= len(cfg.Genesis.Keys)})
	if err != nil {
		return err
	}
	return l.Up(ctx, Instance{
		Endpoints: Endpoints{Address: m.Name(), URL: "simulated"}, Handle: Direct{Node: n},
		Kill: m.Crash, SetPaused: m.setPaused, Inject: cfg.Faults.Inject,
	})
}

func (m machine) setPaused(ctx context.Context, paused bool) error {
	if paused {
		return m.Pause(ctx)
	}
	return m.Resume(ctx)
}
