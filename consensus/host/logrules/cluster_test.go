package logrules_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// eachProtocol runs a test on three members and three spares, once there is a leader.
func eachProtocol(t *testing.T, configure func(int, *host.Config), test func(context.Context, *assure.Network, *host.Log) error) {
	for _, p := range []host.Protocol{zab.Protocol(), kraft.Protocol()} {
		name, _ := p.Describe()
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			return assure.Cluster{Protocol: p, Members: 3, Spares: 3, Configure: configure}.Run(ctx, func(ctx context.Context, n *assure.Network) error {
				log, err := n.Leader(ctx)
				if err != nil {
					return err
				}
				return test(ctx, n, log)
			})
		}).Err, name)
	}
}

// replicate commits a command, and waits until the nodes have applied it.
func replicate(ctx context.Context, n *assure.Network, log *host.Log, command []byte, nodes ...int) error {
	if _, err := log.Propose(ctx, command); err != nil {
		return err
	}
	index, err := stm.Query(ctx, log.Applied)
	return errors.Join(err, n.Reach(ctx, index, nodes...))
}

func TestFollowersCommitAfterThreeDelays(t *testing.T) {
	eachProtocol(t, nil, func(ctx context.Context, n *assure.Network, _ *host.Log) error {
		return n.TimeCalls(ctx, 3, func(log *host.Log) error { return replicate(ctx, n, log, nil, 0, 1, 2) })
	})
}

func TestReadsTakeTwoDelays(t *testing.T) {
	eachProtocol(t, nil, func(ctx context.Context, n *assure.Network, _ *host.Log) error {
		return n.TimeCalls(ctx, 2, func(log *host.Log) error { _, err := log.Read(ctx); return err })
	})
}

// counter accepts the numbers from 0 on, in order.
type counter struct {
	host.StateMachine
	next int
}

func (c *counter) Apply(_ context.Context, _ uint64, command []byte) ([]byte, error) {
	if string(command) != fmt.Sprint(c.next) {
		return nil, fmt.Errorf("command %s instead of %d", command, c.next)
	}
	c.next++
	return nil, nil
}

func TestPipelinedCommandsKeepTheirOrder(t *testing.T) {
	const commands = 2000
	count := func(_ int, c *host.Config) { c.Log.Machine = &counter{StateMachine: c.Log.Machine} }
	eachProtocol(t, count, func(ctx context.Context, n *assure.Network, log *host.Log) error {
		began := env.Now(ctx)
		for i := range commands {
			if _, err := log.Submit(ctx, fmt.Append(nil, i)); err != nil {
				return err
			}
		}
		err := replicate(ctx, n, log, fmt.Append(nil, commands), 0, 1, 2)
		if took := env.Since(ctx, began); took > 200*time.Millisecond {
			return fmt.Errorf("took %v, more than ten round trips", took)
		}
		return err
	})
}

func TestLeadershipGoesToEachVoter(t *testing.T) {
	eachProtocol(t, nil, func(ctx context.Context, n *assure.Network, log *host.Log) (err error) {
		for i, node := range []int{0, 1, 2, 0} {
			if err := log.TransferLeadership(ctx, assure.ID(node)); err != nil && (i > 0 || !errors.Is(err, replog.ErrInvalidTarget)) {
				return err
			}
			if log, err = n.Leader(ctx, node); err != nil {
				return err
			}
		}
		return replicate(ctx, n, log, make([]byte, 1<<20), 0, 1, 2)
	})
}

func TestAllMembersAreReplacedFromASnapshot(t *testing.T) {
	compact := func(_ int, c *host.Config) { c.Log.SnapshotEvery, c.Log.Trailing = 2, 1 }
	eachProtocol(t, compact, func(ctx context.Context, n *assure.Network, log *host.Log) (err error) {
		var change host.MemberChange
		for i := range 3 {
			change.Add = append(change.Add, host.LogMember{ID: assure.ID(3 + i), Learner: i == 2})
			change.Remove = append(change.Remove, assure.ID(i))
			err = errors.Join(err, replicate(ctx, n, log, nil, i))
		}
		if err := errors.Join(err, log.ChangeMembers(ctx, change), n.Stop(ctx), n.Start(ctx, 3, 4, 5)); err != nil {
			return err
		}
		if log, err = n.Leader(ctx, 3, 4); err != nil {
			return err
		}
		return replicate(ctx, n, log, nil, 3, 4, 5)
	})
}
