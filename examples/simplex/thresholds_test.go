package simplex

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
)

// Five members weigh 9 together. A majority and 2f+1 would be 5, and a count of members 4.
func TestThresholds(t *testing.T) {
	epoch, err := assure.Epoch(Protocol(), 5, 0)
	require.NoError(t, err)
	members := epoch.Members.Members()
	members[0].Weight = 5
	epoch.Members, err = consensus.NewSet(members...)
	require.NoError(t, err)

	var quorums []uint64
	err = tabletest.Run(Protocol().Table(epoch), epoch.Self, func(m *tabletest.Member[*State]) {
		m.Do(func(_ *rule.Tx, s *State) { quorums = []uint64{s.NotarizeQuorum, s.FinalizeQuorum, s.NullifyQuorum} })
	})
	require.NoError(t, err)
	require.Equal(t, []uint64{7, 7, 7}, quorums)
}

// A majority can notarize two blocks in one view, which takes five members to see.
func TestModelOfFiveFindsAMajority(t *testing.T) {
	spec, c := Spec(), config()
	epoch, err := assure.Epoch(Protocol(), 5, 0)
	require.NoError(t, err)
	c.Notarize.Weight = consensus.Majority
	spec.Protocol = c.Protocol(Protocol().Table(epoch).Rules...)

	five := spec.Models[len(spec.Models)-1]
	require.ErrorContains(t, assure.Explore(spec, five, "").Err, "two notarized blocks")
}
