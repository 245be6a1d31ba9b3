package raft_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

func TestServeToleratesMetaThatIsNoAddress(t *testing.T) {
	members := []host.LogMember{{ID: "a", Meta: `{"rack": "eu/7"}`}, {ID: "b", Meta: "/"}, {ID: "c"}}
	run := func(ctx context.Context, s *registry.Scope) error {
		network, logs := simnet.New(simnet.Config{}), map[consensus.ID]*host.Log{}
		for _, m := range members {
			replica, err := raft.Protocol().New(host.Config{
				Self: m.ID, Store: store.NewMemory(), Log: host.LogConfig{Machine: echoMachine{}, Members: members},
				Blame: func(_ context.Context, peer string, err error) { t.Errorf("%s is blamed: %v", peer, err) },
			})
			require.NoError(t, err)
			endpoint, err := network.Join(ctx, p2p.PeerID(m.ID), simnet.NodeConfig{})
			require.NoError(t, err)
			s.Go("replica", replica.Run)
			s.Go("sessions", func(ctx context.Context) error { return host.Serve(ctx, endpoint, []string{"a", "b", "c"}, replica) })
			logs[m.ID] = replica.Log()
		}
		require.NoError(t, env.Sleep(ctx, 10*time.Second)) // several dials of each Meta have failed by then
		leader, err := leaderAmong(ctx, logs, members)
		require.NoError(t, err)
		_, err = leader.Propose(ctx, []byte("command"))
		require.NoError(t, err)
		return errDone
	}
	require.ErrorIs(t, sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, run) }).Err, errDone)
}
