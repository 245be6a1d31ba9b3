package nodetest

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Setup describes a new cluster. The validators are its first machines.
type Setup struct {
	Validators, FullNodes int

	Engine Engine // nil: round-robin leaders
	Net    simnet.Config
	Link   simnet.NodeConfig // of each machine
	Disk   *simdisk.Config   // nil: the stores are in memory
}

// Genesis returns a genesis with slots of one second, whose validators have the first keys.
func Genesis(start time.Time, validators int) chain.Genesis {
	g := chain.Genesis{Network: "test", Start: start.UTC().Truncate(time.Millisecond), SlotLength: time.Second}
	for i := range validators {
		public := Key(i).Public()
		g.Keys = append(g.Keys, public[:])
	}
	return g
}

// runningNode is the part of a node.Node that is the same for all ledgers.
type runningNode interface {
	Tip(*stm.Tx) chain.Tip
	Consensus(*stm.Tx) (host.Status, bool)
	Violations(*stm.Tx) []*p2p.Violation
}

// Network is the part of a [Cluster] that does not depend on the ledger.
type Network struct {
	Ctx     context.Context // of the script
	Genesis chain.Genesis
	Net     *simnet.Net
	At      []*Machine
	Timeout time.Duration // of Await, Include, Reach and Agree; default 90 s

	setup   Setup
	boot    func(ctx context.Context, s *registry.Scope, i int) error
	failure error // the first of the script
}

func newNetwork(ctx context.Context, s Setup) *Network {
	n := &Network{Ctx: ctx, Genesis: Genesis(env.Now(ctx), s.Validators), Net: simnet.New(s.Net), Timeout: 90 * time.Second, setup: s}
	for i := range s.Validators {
		n.Add().Key = Key(i)
	}
	for range s.FullNodes {
		n.Add()
	}
	return n
}

// Add appends a machine without a key.
func (n *Network) Add() *Machine {
	id := ID(len(n.At))
	m := &Machine{
		ID: id, Engine: n.setup.Engine, Link: n.setup.Link, Dial: numbers(n.setup.Validators),
		running: stm.NewVar[runningNode](nil).Label("running " + string(id)),
	}
	if seam.From(n.Ctx) != nil {
		m.Node = simnode.New(n.Ctx, string(id), simnode.Clock{})
	}
	n.At = append(n.At, m)
	n.Wipe(len(n.At) - 1)
	return m
}

// Wipe gives machine i, which must be down, an empty store.
func (n *Network) Wipe(i int) {
	m := n.At[i]
	m.Disk, m.Memory = nil, store.NewMemory()
	if n.setup.Disk != nil {
		m.Disk = simdisk.New(*n.setup.Disk)
	}
}

func numbers(count int) []int {
	all := make([]int, count)
	for i := range all {
		all[i] = i
	}
	return all
}

// All returns the numbers of all machines.
func (n *Network) All() []int { return numbers(len(n.At)) }

// Except returns the numbers of all machines but i.
func (n *Network) Except(i int) []int { return slices.Delete(n.All(), i, i+1) }

// Topology sets which machines each machine dials.
func (n *Network) Topology(dials func(from, to int) bool) {
	for from, m := range n.At {
		m.Dial = slices.DeleteFunc(n.Except(from), func(to int) bool { return !dials(from, to) })
	}
}

func (n *Network) dialled(i int) (addresses []string) {
	for _, j := range n.At[i].Dial {
		if j != i {
			addresses = append(addresses, string(n.At[j].Address()))
		}
	}
	return addresses
}

// Run runs one incarnation of node i until it fails or ctx ends, and then closes its connections.
func (n *Network) Run(ctx context.Context, i int) error {
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { return n.boot(ctx, s, i) })
	return errors.Join(err, n.Net.Drop(env.WithoutCancel(ctx), n.At[i].Address()))
}
