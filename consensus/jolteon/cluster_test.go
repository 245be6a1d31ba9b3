package jolteon

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// cluster is real replicas and sessions in the simulator, and what their applications have seen.
type cluster struct {
	*assure.Network
	spares  int
	changes map[uint64][]consensus.Member       // by height
	refuses func(node int, payload []byte) bool // optional

	configs     map[int]host.Config
	decided     map[uint64]consensus.Decided
	speculative map[string]bool // payloads that were executed on an undecided parent
}

func (c *cluster) run(t *testing.T, v Variant, test func(ctx context.Context)) {
	c.configs, c.decided, c.speculative = map[int]host.Config{}, map[uint64]consensus.Decided{}, map[string]bool{}
	nodes := assure.Cluster{Protocol: v.Protocol(), Members: 4, Spares: c.spares, Configure: func(node int, config *host.Config) {
		config.App, config.SnapshotEvery, config.Keep = &hashChain{cluster: c, node: node}, 10, 40
		c.configs[node] = *config
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return nodes.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			c.Network = n
			test(ctx)
			return nil
		})
	}).Err)
}

func (c *cluster) status(ctx context.Context, t *testing.T, node int) host.Status {
	s, err := stm.Query(ctx, func(tx *stm.Tx) host.Status { return c.Replica(tx, node).Status(tx) })
	require.NoError(t, err)
	return s
}

func membersOf(nodes ...int) (members []consensus.Member) {
	for _, node := range nodes {
		members = append(members, consensus.Member{ID: assure.ID(node), Weight: 1})
	}
	return members
}

// hashChain is an application whose payloads begin with the state that they were built on.
type hashChain struct {
	consensus.App // Prepare and Validate are never called
	*cluster
	node   int
	height uint64
	state  chain.Hash
}

func (a *hashChain) execute(payloads ...[]byte) (chain.Hash, error) {
	state := a.state
	for _, p := range payloads {
		if !bytes.HasPrefix(p, state[:]) {
			return state, fmt.Errorf("%w: a payload of another branch", host.ErrLocal)
		}
		state = chain.HashOf(p)
	}
	return state, nil
}

func (a *hashChain) PrepareOn(ctx context.Context, pending [][]byte, _ int) ([]byte, error) {
	state, err := a.execute(pending...)
	payload := fmt.Appendf(state[:], "%d by %d", env.Rand(ctx).Int(), a.node)
	a.speculative[string(payload)] = len(pending) > 0
	return payload, err
}

func (a *hashChain) ValidateOn(_ context.Context, pending [][]byte, payload []byte) error {
	if a.refuses != nil && a.refuses(a.node, payload) {
		return errors.New("refused")
	}
	_, err := a.execute(append(pending, payload)...)
	return err
}

func (a *hashChain) Apply(_ context.Context, d consensus.Decided) (_ consensus.Outcome, err error) {
	if first, ok := a.decided[d.Height]; ok && !bytes.Equal(first.Payload, d.Payload) {
		return consensus.Outcome{}, assure.ErrDisagreement
	}
	a.decided[d.Height], a.height = d, d.Height
	a.state, err = a.execute(d.Payload)
	return consensus.Outcome{State: bytes.Clone(a.state[:]), Members: a.changes[d.Height]}, err
}

func (a *hashChain) Snapshot(context.Context) (consensus.Snapshot, error) {
	return consensus.Snapshot{Height: a.height, State: bytes.Clone(a.state[:]), Data: bytes.Clone(a.state[:])}, nil
}

func (a *hashChain) Restore(_ context.Context, s consensus.Snapshot) error {
	a.height, a.state = s.Height, chain.Hash(s.Data)
	return nil
}

func TestMessageDelays(t *testing.T) {
	for v, delays := range map[Variant]int{LeaderVotes: 5, BroadcastVotes: 4, OrderVotes: 3} {
		runs := assure.Of(v.Spec()).Latencies()
		for _, n := range []int{4, 7} {
			require.NoError(t, runs[fmt.Sprintf("%d validators: %d for a decision", n, delays)](1).Err, v)
		}
	}
}

// Of the others, only member 0 accepts the blocks of member 3, so it executes a block that then loses.
func TestSpeculationIsRolledBack(t *testing.T) {
	eachVariant(t, func(t *testing.T, v Variant) {
		loses := func(payload []byte) bool { return bytes.HasSuffix(payload, []byte("by 3")) }
		c := &cluster{refuses: func(node int, payload []byte) bool { return node != 0 && node != 3 && loses(payload) }}
		c.run(t, v, func(ctx context.Context) {
			require.NoError(t, c.Reach(ctx, 10))
			require.EqualValues(t, 1, c.status(ctx, t, 0).Stats.Discarded)
			require.True(t, c.speculative[string(c.decided[10].Payload)])
			for _, d := range c.decided {
				require.False(t, loses(d.Payload))
			}
		})
	})
}

func TestEpochChangeReplacesAllMembers(t *testing.T) {
	eachVariant(t, func(t *testing.T, v Variant) {
		last := membersOf(4, 5)
		last[1].Weight = 3
		c := &cluster{spares: 2, changes: map[uint64][]consensus.Member{5: membersOf(2, 3, 4, 5), 6: last}}
		c.run(t, v, func(ctx context.Context) {
			require.NoError(t, c.Reach(ctx, 10))
			require.False(t, c.status(ctx, t, 2).Voting)
			require.NoError(t, c.Stop(ctx, 0, 1, 2, 3))
			require.NoError(t, c.Reach(ctx, uint64(len(c.decided)+5), 4, 5))
			require.EqualValues(t, 2, c.status(ctx, t, 4).Epoch)
			require.Regexp(t, "by [45]$", string(c.decided[7].Payload), "the old members' descendants are discarded")
		})
	})
}

// The power fails at every phase of a round, and each time another member stays down. So the others
// must have stored its votes and its block.
func TestAllMembersRestart(t *testing.T) {
	eachVariant(t, func(t *testing.T, v Variant) {
		c := &cluster{}
		c.run(t, v, func(ctx context.Context) {
			require.NoError(t, c.Reach(ctx, 2))
			for i := range 8 {
				up := []int{i % 4, (i + 1) % 4, (i + 2) % 4}
				require.NoError(t, env.Sleep(ctx, time.Duration(i)*5*time.Millisecond))
				require.NoError(t, c.Stop(ctx))
				require.NoError(t, c.Start(ctx, up...))
				require.NoError(t, c.Reach(ctx, uint64(len(c.decided)+3), up...))
			}
		})
	})
}

func TestStoreAndHostStayFlat(t *testing.T) {
	long.SkipUnlessWide(t)
	keys := func(st store.Store) (n int) {
		for _, err := range st.Scan(nil, []byte{0xff}) {
			require.NoError(t, err)
			n++
		}
		return n
	}
	c := &cluster{}
	c.run(t, OrderVotes, func(ctx context.Context) {
		require.NoError(t, c.Reach(ctx, 60))
		early := keys(c.configs[0].Store)
		require.NoError(t, c.Reach(ctx, 200))
		require.InDelta(t, early, keys(c.configs[0].Store), 20)
		facts, err := stm.Query(ctx, func(tx *stm.Tx) int { return len(c.Replica(tx, 0).Current(tx)) })
		require.NoError(t, err)
		require.Less(t, facts, 30)
		require.Less(t, c.status(ctx, t, 0).Stats.Bodies, 5)
	})
}
