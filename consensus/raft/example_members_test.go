package raft_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// echoMachine is a host.StateMachine without state.
type echoMachine struct{}

func (echoMachine) Apply(_ context.Context, _ uint64, command []byte) ([]byte, error) {
	return command, nil
}

func (echoMachine) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	return host.SnapshotBytes{}, nil
}

func (echoMachine) RestoreSnapshot(context.Context, uint64, io.Reader) error { return nil }

// membersAt returns members whose Meta is their address. In the simulator that is also their ID.
func membersAt(addresses ...string) (members []host.LogMember) {
	for _, address := range addresses {
		members = append(members, host.LogMember{ID: consensus.ID(address), Meta: address})
	}
	return members
}

// leaderAmong waits until one of the logs leads.
func leaderAmong(ctx context.Context, logs map[consensus.ID]*host.Log, members []host.LogMember) (*host.Log, error) {
	return stm.Atomically(ctx, func(tx *stm.Tx) (*host.Log, error) {
		for _, m := range members {
			if leader, known := logs[m.ID].Leader(tx); known && leader == m.ID {
				return logs[m.ID], nil
			}
		}
		return nil, stm.ErrRetry
	})
}

// Three new members replace all first ones. They find each other because host.Serve dials the Meta
// of every member.
func ExampleProtocol_replaceMembers() {
	first, next := membersAt("a", "b", "c"), membersAt("d", "e", "f")
	run := func(ctx context.Context, s *registry.Scope) error {
		network, logs := simnet.New(simnet.Config{}), map[consensus.ID]*host.Log{}
		for i, m := range append(first, next...) {
			replica, err := raft.Protocol().New(host.Config{
				Self: m.ID, Store: store.NewMemory(),
				Log: host.LogConfig{Machine: echoMachine{}, Members: first, Join: i >= len(first)},
			})
			if err != nil {
				return err
			}
			endpoint, err := network.Join(ctx, p2p.PeerID(m.ID), simnet.NodeConfig{})
			if err != nil {
				return err
			}
			s.Go("replica", replica.Run)
			s.Go("sessions", func(ctx context.Context) error { return host.Serve(ctx, endpoint, nil, replica) })
			logs[m.ID] = replica.Log()
		}

		leader, err := leaderAmong(ctx, logs, first)
		if err != nil {
			return err
		}
		if err := leader.ChangeMembers(ctx, host.MemberChange{Add: next, Remove: []consensus.ID{"a", "b", "c"}}); err != nil {
			return err
		}
		if leader, err = leaderAmong(ctx, logs, next); err != nil {
			return err
		}
		result, err := leader.Propose(ctx, []byte("the new members commit"))
		fmt.Printf("%s\n", result)
		return cmp.Or(err, errDone)
	}
	if err := sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, run) }).Err; !errors.Is(err, errDone) {
		fmt.Println(err)
	}
	// Output: the new members commit
}
