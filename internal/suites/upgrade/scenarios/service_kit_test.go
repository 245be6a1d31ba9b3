//go:build wide

package scenarios

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const diskBytes = 8 << 20

type deposit struct {
	Name string
	Work time.Duration // that Apply takes
}

type account struct {
	Changed time.Time
	Balance int
}

// bank adds one to an account, and returns the balance.
type bank struct{ *service.Map[string, *account] }

func (b bank) balance(tx *stm.Tx, name string) int {
	if a, ok := b.Get(tx, name); ok {
		return a.Balance
	}
	return 0
}

func (b bank) Apply(ctx context.Context, _ uint64, d deposit) (int, error) {
	if err := env.Sleep(ctx, d.Work); err != nil {
		return 0, err
	}
	return stm.Query(ctx, func(tx *stm.Tx) int {
		balance := b.balance(tx, d.Name) + 1
		b.Set(tx, d.Name, &account{time.Unix(1e9, 0).In(time.FixedZone("CET", 3600)), balance})
		return balance
	})
}

type machine = service.Machine[deposit, int]

// member is a replica that keeps its disk across restarts.
type member struct {
	*service.Replica[deposit, int]
	process
	key     sign.PrivateKey
	config  service.Config
	disk    *simdisk.Disk
	program func(*member) machine

	// These are new at each start.
	store  store.Store
	bank   bank
	opened *stm.Var[bool] // Open has returned
}

func plainBank(m *member) machine { return m.bank }

// newService returns running voters, the leader first.
func (w *world) newService(p host.Protocol, voters int, program func(*member) machine) (members []*member) {
	config := service.Config{Protocol: p}
	for i := range voters {
		config.Peers = append(config.Peers, string(service.IDOf(keyOf(i).Public())))
	}
	for i := range voters {
		m := &member{process: process{world: w}, key: keyOf(i), config: config, program: program}
		m.disk = simdisk.New(simdisk.Config{SyncTime: time.Millisecond, CapacityBytes: diskBytes})
		m.start()
		members = append(members, m)
	}
	members[0].deposit("first")
	leader := max(0, slices.Index(config.Peers, string(query(w, members[0].Status).Leader)))
	members[0], members[leader] = members[leader], members[0]
	return members
}

func (m *member) start() {
	w := m.world
	var err error
	m.store, err = m.disk.Open(w.ctx)
	w.NoError(err)
	m.bank, m.opened = bank{service.NewMap[string, *account]()}, stm.NewVar(false)
	m.process, err = w.launch(service.IDOf(m.key.Public()), func(ctx context.Context, s *registry.Scope, network *simnet.Node) (err error) {
		m.config.Node, err = service.NewNode(ctx, s, service.NodeConfig{Network: network, Store: m.store, Key: m.key})
		if err == nil {
			m.Replica, err = service.Open(ctx, s, m.config, m.program(m))
		}
		return err
	})
	w.NoError(err)
	w.NoError(raise(w.ctx, m.opened))
}

func (m *member) restart() {
	m.stop()
	m.world.NoError(m.disk.Kill(m.world.ctx))
	m.start()
}

func (m *member) deposit(name string) int {
	balance, err := m.Propose(m.world.soon(), deposit{Name: name})
	m.world.NoError(err)
	return balance
}

func (m *member) read(name string) *account {
	a, err := service.Read(m.world.soon(), m.Replica, func(tx *stm.Tx) *account {
		a, _ := m.bank.Get(tx, name)
		return a
	})
	m.world.NoError(err)
	return a
}
