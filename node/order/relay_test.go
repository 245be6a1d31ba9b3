package order

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/stm"
)

func TestOutboxIsBounded(t *testing.T) {
	require.Len(t, outbox{}.with(make([]envelope, 2*transitMax)).envelopes, transitMax)
	large := slices.Repeat([]envelope{{Message: make([]byte, 1<<20)}}, 20)
	require.Equal(t, transitBytesMax, outbox{}.with(large).with(large).bytes)
}

func TestBatchNamesOnlyMembers(t *testing.T) {
	for _, b := range []relayBatch{
		{Links: []linkState{{Member: 4}}}, {Links: []linkState{{Neighbours: raft.SetOf(4)}}},
		{Envelopes: []envelope{{From: 4}}}, {Envelopes: []envelope{{To: 4}}}, {Envelopes: []envelope{{From: 1, To: 1}}},
	} {
		require.Error(t, b.check(4), "%+v", b)
	}
	require.NoError(t, relayBatch{Links: []linkState{{Member: 63, Neighbours: raft.SetOf(63)}}}.check(raft.ServersMax))
}

func TestRouterSupersedesItsAdvertisementFromBeforeARestart(t *testing.T) {
	r, old := newRouter(0), linkState{Sequence: 9, Neighbours: raft.SetOf(3)}
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		r.setLink(tx, 1, true)
		r.learn(tx, []linkState{
			old,
			{Member: 1, Sequence: 1, Neighbours: raft.SetOf(0, 2, 3)},
			{Member: 2, Sequence: 1, Neighbours: raft.SetOf(1)},
			{Member: 3, Sequence: 1, Neighbours: raft.SetOf(0)}, // neither link is mutual
		})
		return nil
	}))
	require.True(t, r.links.Load(t.Context())[0].newerThan(old))
	require.Equal(t, routeTable{1: raft.SetOf(1, 2)}, *r.routes.Load(t.Context()))
}
