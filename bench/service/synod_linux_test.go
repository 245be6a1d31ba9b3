package service

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store/pebble"
)

type put struct {
	Key   string
	Value []byte
}

type client = *service.Client[put, uint64]

type memoryMachine struct{ *service.Map[string, []byte] }

func (m memoryMachine) Apply(ctx context.Context, index uint64, p put) (uint64, error) {
	return index, stm.Do(ctx, func(tx *stm.Tx) error { m.Set(tx, p.Key, p.Value); return nil })
}

func writerOf(c client) writer {
	return func(key string, value []byte) error {
		_, err := c.Propose(context.Background(), put{Key: key, Value: value})
		return err
	}
}

func runSynod(c childConfig) {
	protocols := map[string]host.Protocol{"raft": raft.Protocol(), "kraft": kraft.Protocol(), "zab": zab.Protocol()}
	check(registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		config := service.Config{
			Dir: c.Dir, Peers: c.Peers, Join: c.Join, Protocol: protocols[c.System],
			Authorize: func(service.ID) service.Access { return service.AdminAccess },
		}
		var m service.Machine[put, uint64] = memoryMachine{service.NewMap[string, []byte]()}
		if c.Disk {
			db := must(pebble.Open(s, filepath.Join(c.Dir, "state"), pebble.Config{}))
			disk := diskMachine{must(service.OpenDiskMap(ctx, db, ""))}
			m, config.Queries = disk, []service.Handler{getQuery.Handle(disk.Get)}
		}
		r := must(service.Open(ctx, s, config, m))
		var others []client
		for n := range c.Groups {
			config.Dir, config.Node, config.Group = "", r.Node(), strconv.Itoa(n)
			others = append(others, must(service.Open(ctx, s, config, memoryMachine{service.NewMap[string, []byte]()})).Client)
		}
		for _, other := range others {
			check(writerOf(other)(keyName(0), nil))
		}
		obey(func() bool { return stm.Peek(ctx, r.Status).Leader == r.Node().ID() }, writerOf(r.Client))
		return nil
	}))
}

// synodConfigs returns those of three founders.
func synodConfigs(b *testing.B, protocol string) (configs []childConfig) {
	peers := freeAddresses(3)
	for i := range peers {
		dir := b.TempDir()
		peers[i] = fmt.Sprintf("%s@%s", must(service.Init(dir)), peers[i])
		configs = append(configs, childConfig{System: protocol, Dir: dir, Self: i, Peers: peers})
	}
	return configs
}

func startSynod(protocol string) func(*testing.B) cluster {
	return func(b *testing.B) (c cluster) {
		configs := synodConfigs(b, protocol)
		for _, config := range configs {
			c.servers = append(c.servers, startChild(b, config))
		}
		leader := awaitLeader(b, func(i int) bool { return c.servers[i].ask(order{}).Leads })
		c.leader = c.servers[leader]
		c.connect = func(b *testing.B) writer { return writerOf(dial(b, configs[0].Peers[leader], false)) }
		return c
	}
}

// dial returns a client with a key and a libp2p host of its own.
func dial(b *testing.B, address string, pinned bool) client {
	config := service.ClientConfig{Dir: b.TempDir(), Peers: []string{address}, Pinned: pinned}
	c := must(service.Dial[put, uint64](b.Context(), nil, config))
	b.Cleanup(func() { check(c.Close(context.Background())) })
	return c
}
