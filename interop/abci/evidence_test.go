package abci

import (
	"errors"
	"sync/atomic"
	"testing"

	comet "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/stm"
)

// A power changes in every block. Validator 3 is down, and one node gets its double vote of a past height.
func TestDoubleVoteIsReportedWhilePowerMoves(t *testing.T) {
	c, reported := newCluster(t, tendermint.Protocol(), 4), new(atomic.Pointer[comet.Misbehavior])
	var n *testNode
	for i := range 3 {
		n = c.start(i, &journal{onFinalize: func(r *comet.FinalizeBlockRequest, response *comet.FinalizeBlockResponse) {
			if response.ValidatorUpdates = []comet.ValidatorUpdate{update(3, 1+r.Height%2)}; i == 0 && len(r.Misbehavior) > 0 {
				reported.Store(&r.Misbehavior[0])
			}
		}})
	}
	n.reach(5)
	replica, key := n.replica.Load(t.Context()), testKey(3).Public()
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) (err error) {
		s := replica.Status(tx)
		author, _ := replica.Members(tx).Index(consensus.ID(key[:]))
		for value := range byte(2) {
			vote := tendermint.Message{
				Kind: tendermint.Prevote, Epoch: s.Epoch - 1, Height: tendermint.Height(s.Height),
				ValidRound: tendermint.NoRound, Value: tendermint.Value{value}, Author: author,
			}
			vote.Signature = n.domain("consensus").Sign(testKey(3), vote.Content())
			err = errors.Join(err, replica.Receive(tx, "test", vote.Bytes()))
		}
		return err
	}))
	n.reach(n.height() + 10)
	require.NotNil(t, reported.Load())
	require.EqualValues(t, ed25519.PubKey(key[:]).Address(), reported.Load().Validator.Address)
}
