package scenarios_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// durableCounter counts commands. At each start it forgets what it has not synced.
type durableCounter struct {
	counted
	synced counted
}

type counted struct{ Index, Count uint64 }

func (m *durableCounter) Apply(_ context.Context, index uint64, _ []byte) ([]byte, error) {
	m.counted = counted{index, m.Count + 1}
	return nil, nil
}

func (m *durableCounter) AppliedIndex(context.Context) (uint64, error) {
	m.counted = m.synced
	return m.Index, nil
}

func (m *durableCounter) Sync(context.Context) error {
	m.synced = m.counted
	return nil
}

func (m *durableCounter) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	return host.SnapshotBytes(binary.BigEndian.AppendUint64(nil, m.Count)), nil
}

func (m *durableCounter) RestoreSnapshot(_ context.Context, index uint64, r io.Reader) error {
	m.Index = index
	return binary.Read(r, binary.BigEndian, &m.Count)
}

// Node 1 never returns. Node 0 can commit only with node 2, which needs a snapshot first.
func TestRestartedDurableMachineServesASnapshotBeforeAnyCommit(t *testing.T) {
	for _, p := range []host.Protocol{raft.Protocol(), zab.Protocol(), kraft.Protocol()} {
		var machines [3]durableCounter
		cluster := assure.Cluster{Protocol: p, Members: 3, Configure: func(node int, c *host.Config) {
			c.Log.Machine, c.Log.SnapshotEvery, c.Log.Trailing = &machines[node], 8, 1
		}}
		test := func(ctx context.Context, n *assure.Network) error {
			write := func(count int) error {
				log, err := n.Leader(ctx)
				for ; count > 0 && err == nil; count-- {
					_, err = log.Propose(ctx, nil)
				}
				if err != nil {
					return err
				}
				return n.Reach(ctx, max(machines[0].Index, machines[1].Index), 0)
			}
			if err := errors.Join(n.Stop(ctx, 2), write(9)); err != nil {
				return err
			}
			log, err := n.Leader(ctx)
			if err != nil {
				return err
			}
			learner := host.MemberChange{Add: []host.LogMember{{ID: assure.ID(3), Learner: true}}}
			if err := errors.Join(log.ChangeMembers(ctx, learner), write(1), machines[0].Sync(ctx), n.Stop(ctx), n.Start(ctx, 0, 2)); err != nil {
				return err
			}
			if err := n.Reach(ctx, machines[0].Index, 2); err != nil {
				return err
			}
			if err := errors.Join(write(1), machines[0].Sync(ctx), n.Stop(ctx, 0), n.Start(ctx, 0), n.Reach(ctx, machines[0].Index, 0, 2)); err != nil {
				return err
			}
			return stm.Do(ctx, func(tx *stm.Tx) error {
				if members := n.Replica(tx, 2).Log().Members(tx); len(members) != 4 || machines[0].Count != 11 || machines[2].Count != 11 {
					return fmt.Errorf("members %v, machines %v", members, machines)
				}
				return nil
			})
		}
		name, _ := p.Describe()
		t.Run(name, func(t *testing.T) {
			require.NoError(t, sim.Run(1, func(ctx context.Context) error { return cluster.Run(ctx, test) }).Err)
		})
	}
}

// The leader's commands are beyond its limit, and cannot commit before node 2 has the snapshot. Zab is
// left out, since it takes no commands until then.
func TestPendingCommandsDoNotHoldUpASnapshot(t *testing.T) {
	for _, p := range []host.Protocol{raft.Protocol(), kraft.Protocol()} {
		var machines [3]durableCounter
		cluster := assure.Cluster{Protocol: p, Members: 3, Configure: func(node int, c *host.Config) {
			c.Log.Machine, c.Log.SnapshotEvery, c.Log.Trailing, c.Log.FlightBytes = &machines[node], 8, 1, 512<<10
		}}
		test := func(ctx context.Context, n *assure.Network) error {
			submit := func(count, bytes int) error {
				log, err := n.Leader(ctx)
				for ; count > 0 && err == nil; count-- {
					_, err = log.Submit(ctx, make([]byte, bytes))
					if bytes == 0 {
						err = errors.Join(err, env.Sleep(ctx, time.Second))
					}
				}
				return err
			}
			if err := errors.Join(n.Stop(ctx, 2), submit(10, 0), machines[0].Sync(ctx), n.Stop(ctx), n.Start(ctx, 0, 2), submit(2, 512<<10)); err != nil {
				return err
			}
			return n.Reach(ctx, machines[0].Index+3, 2)
		}
		name, _ := p.Describe()
		require.NoError(t, sim.Run(1, func(ctx context.Context) error { return cluster.Run(ctx, test) }).Err, name)
	}
}
