package health_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/stm"
)

// awaitAny waits until a node has a condition, in any place.
func (n network) awaitAny(kind health.Kind, i int) (c health.Condition) {
	n.Within(n.Timeout, "condition "+string(kind), func(tx *stm.Tx) (holds bool) {
		c, holds = n.Running(tx, i).Health().Get(tx, kind)
		return holds
	}, i)
	return c
}

func TestAConfiguredPeerIsReportedWithItsError(t *testing.T) {
	simulate(t, "tendermint", 1, 1, func(n network) {
		var scores *peers.Ledger
		n.BeforeStart = func(i int, cfg *config) {
			if i == 1 {
				scores = cfg.Peers
			}
		}
		n.Start(1)
		require.NotContains(n, n.await(health.NoQuorum, 1).Remedy, "start the missing")
		require.Regexp(n, "n0: .*no such node", n.awaitAny(health.NoPeers, 1).Cause)
		n.Start(0)
		n.await("", 0, 1)

		scores.Report(n.Ctx, &p2p.Violation{Peer: nodetest.ID(0), Kind: p2p.Invalid, Err: errors.New("a test")})
		require.Contains(n, n.await(health.NoQuorum, 1).Remedy, "banned by this node")
		require.Contains(n, n.awaitAny(health.NoPeers, 1).Cause, "banned by this node")
		n.stayHealthy(2, 0) // it has not configured the other
	})
}

func TestWaitingForTheGenesisIsNoStall(t *testing.T) {
	for _, protocol := range []string{"tendermint", "raft", "leaderschedule"} {
		simulate(t, protocol, 3, 0, func(n network) {
			n.Genesis.Start = n.Genesis.Start.Add(time.Minute)
			n.Start(n.All()...)
			n.Sleep(50 * time.Second)
			all := nodetest.Query(n, n.Node(0).Health().Conditions)
			require.Len(n, all, 1)
			require.Contains(n, all[0].Error(), "starting: the genesis starts at")
			for range 20 {
				require.False(n, nodetest.Query(n, n.Node(0).Stalled))
				n.Sleep(time.Second)
			}
			n.await("", 0)
		})
	}
}

func TestAStallBehindSentriesNamesTheProtocolsLimit(t *testing.T) {
	for _, protocol := range []string{"raft", "zab", "kraft", "snowman"} {
		simulate(t, protocol, 3, 1, func(n network) {
			n.Topology(func(_, to int) bool { return to == 3 })
			n.Start(n.All()...)
			require.Contains(n, n.await(health.NoQuorum, 0).Cause, "does not work behind sentries", protocol)
		})
	}
	for protocol, fullNodes := range map[string]int{"tendermint": 1, "raft": 0} {
		simulate(t, protocol, 4, fullNodes, func(n network) {
			n.Start(n.All()[2:]...)
			require.NotContains(n, n.await(health.NoQuorum, 2).Error(), "sentries", protocol)
		})
	}
}

func TestValidatorsThatAreDownAreNotBlamedOnSentries(t *testing.T) {
	for protocol, down := range map[string]int{"raft": 2, "snowman": 1} {
		simulate(t, protocol, 4, 1, func(n network) {
			n.Start(n.All()...)
			n.stayHealthy(3, 3)
			n.Crash(n.All()[:down]...)
			require.NotContains(n, n.await(health.NoQuorum, 3).Error(), "sentries", protocol)
			require.Contains(n, n.awaitAny(health.AbsentValidators, 3).Cause, "the others are below the quorum", protocol)
		})
	}
}
