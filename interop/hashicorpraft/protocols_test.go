package hashicorpraft_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/hashicorpraft"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

// slowFSM takes simulated time to persist, so that snapshots, audits and backups overlap.
type slowFSM struct {
	*kvFSM
	pause func()
}

func (f slowFSM) Snapshot() (raft.FSMSnapshot, error) {
	_, err := f.kvFSM.Snapshot()
	return f, err
}

func (f slowFSM) Persist(sink raft.SnapshotSink) error {
	f.pause()
	return f.kvFSM.Persist(sink)
}

type member struct {
	*service.Replica[[]byte, string]
	fsm  *kvFSM
	node *service.Node
}

type inSimulation struct{ *testing.T }

func (inSimulation) FailNow() { panic("assertion failed") }

var errOver = errors.New("the script is over")

func TestEveryProtocol(t *testing.T) {
	var backup bytes.Buffer
	lastIndex, err := convert(t.Context(), &backup, runOldCluster(t))
	require.NoError(t, err)
	for _, e := range builtin.Catalog() {
		if e.Protocol == nil || e.Traits.Forks {
			continue
		}
		t.Run(e.Name, func(t *testing.T) {
			size := 3
			for e.Tolerates(size) == 0 {
				size++
			}
			config := service.Config{Protocol: e.Protocol, Canonical: true, Tune: snapshotOften}
			report := sim.Run(1, func(ctx context.Context) error {
				ctx, cancel := env.WithTimeout(ctx, 10*time.Minute)
				defer cancel()
				return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					migrateAndCatchUp(ctx, s, require.New(inSimulation{t}), config, size, backup.Bytes(), lastIndex)
					return errOver
				})
			}, sim.StepsMax(100_000_000))
			require.ErrorIs(t, report.Err, errOver)
		})
	}
}

func snapshotOften(c *host.Config) {
	c.SnapshotEvery = 4
	c.Keep = 4
	c.Log.SnapshotEvery = 4
	c.Log.Trailing = 1
}

// migrateAndCatchUp founds a cluster from a backup. One member misses most commands, and returns with an empty FSM.
func migrateAndCatchUp(
	ctx context.Context, s *registry.Scope, must *require.Assertions, config service.Config, size int, backup []byte, lastIndex uint64,
) {
	net := simnet.New(simnet.Config{Latency: 5 * time.Millisecond})
	members := make([]*member, size)
	for i := range members {
		key := sign.KeyFromSeed([32]byte{byte(i + 1)})
		id := service.IDOf(key.Public())
		network, err := net.Join(ctx, id, simnet.NodeConfig{})
		must.NoError(err)
		node, err := service.NewNode(ctx, s, service.NodeConfig{Network: network, Store: store.NewMemory(), Key: key})
		must.NoError(err)
		members[i] = &member{node: node}
		config.Peers = append(config.Peers, string(id))
	}
	start := func(m *member) {
		m.fsm = newFSM()
		config.Node = m.node
		config.Restore = bytes.NewReader(backup)
		fsm := slowFSM{m.fsm, func() { _ = env.Sleep(ctx, 100*time.Millisecond) }}
		replica, err := service.Open(ctx, s, config, hashicorpraft.New(fsm, hashicorpraft.Config[string]{}))
		must.NoError(err)
		m.Replica = replica
	}
	for _, m := range members {
		start(m)
	}
	writer := members[0]
	absent := members[1]
	_, err := absent.Propose(ctx, []byte("nonsense"))
	must.ErrorIs(err, service.ErrRejected)
	must.NoError(absent.Barrier(ctx))
	status, err := absent.FetchStatus(ctx)
	must.NoError(err)
	must.Greater(status.Commands, lastIndex)
	must.NoError(absent.Close(ctx))

	const commands = 16
	for i := range commands {
		previous, err := writer.Propose(ctx, fmt.Append(nil, "ada=", 1816+i))
		must.NoError(err)
		must.Equal(fmt.Sprint(1815+i), previous)
		_, err = writer.Backup(ctx, io.Discard)
		must.NoError(err)
	}
	if _, traits := config.Protocol.Describe(); traits.Log { // a running leader may still hold the missed entries
		for _, m := range members {
			if m != absent {
				must.NoError(m.Close(ctx))
				start(m)
			}
		}
	}
	start(absent)
	want := kvState{status.Commands + commands, map[string]string{"ada": fmt.Sprint(1815 + commands)}}
	for _, m := range members {
		must.NoError(m.Barrier(ctx))
		must.Equal(want, m.fsm.state)
	}
	must.Less(absent.fsm.applies, commands, "it has restored a peer's snapshot")
	if _, traits := config.Protocol.Describe(); traits.Log {
		appendOnlyAsLeader(ctx, must, net, members)
	}
}

// appendOnlyAsLeader follows the migration guide. A deposed leader must not overwrite its successor's write.
func appendOnlyAsLeader(ctx context.Context, must *require.Assertions, net *simnet.Net, members []*member) {
	var leader, follower *member
	for _, m := range members {
		if err := appendTo(ctx, m.Replica, m.fsm, "log", "a"); err == nil {
			leader = m
		} else {
			must.ErrorIs(err, service.ErrNotLeader)
			follower = m
		}
	}
	must.NoError(net.Part(ctx, leader.node.ID()))
	must.NoError(registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		s.Go("deposed leader", func(ctx context.Context) error {
			must.ErrorIs(appendTo(ctx, leader.Replica, leader.fsm, "log", "b"), service.ErrNotLeader)
			return nil
		})
		_, err := follower.Propose(ctx, []byte("log=ac"))
		return errors.Join(err, net.Heal(ctx))
	}))
	must.NoError(leader.Barrier(ctx))
	must.Equal("ac", leader.fsm.Get("log"))
}
