package abci

import (
	"errors"
	"sync/atomic"
	"testing"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/stm"
)

// receiveDoubleVote hands the node two conflicting prevotes for the height that it has just decided.
func (n *testNode) receiveDoubleVote(offender int, epochsAgo uint64) {
	n.receiveDoubleVoteAt(offender, func(s host.Status) (epoch, height uint64) { return s.Epoch - epochsAgo, s.Height })
}

func (n *testNode) receiveDoubleVoteAt(offender int, position func(host.Status) (epoch, height uint64)) {
	replica, key := n.replica.Load(n.t.Context()), testKey(offender).Public()
	require.NoError(n.t, stm.Do(n.t.Context(), func(tx *stm.Tx) (err error) {
		epoch, height := position(replica.Status(tx))
		author, _ := replica.Members(tx).Index(consensus.ID(key[:]))
		for value := range byte(2) {
			vote := tendermint.Message{
				Kind: tendermint.Prevote, Epoch: epoch, Height: tendermint.Height(height),
				ValidRound: tendermint.NoRound, Value: tendermint.Value{value}, Author: author,
			}
			vote.Signature = n.rules.Domain("consensus").Sign(testKey(offender), vote.Content())
			err = errors.Join(err, replica.Receive(tx, "test", vote.Bytes()))
		}
		return err
	}))
}

// A power changes in every block. Validator 3 is down, and one node gets its double vote of a past height.
func TestDoubleVoteIsReportedWhilePowerMoves(t *testing.T) {
	c, reported := newCluster(t, tendermint.Protocol(), 4), new(atomic.Pointer[comet.Misbehavior])
	var n *testNode
	for i := range 3 {
		n = c.start(i, &journal{onFinalize: func(r *comet.FinalizeBlockRequest, response *comet.FinalizeBlockResponse) {
			response.ValidatorUpdates = []comet.ValidatorUpdate{update(3, 1+r.Height%2)}
			if i == 0 && len(r.Misbehavior) > 0 {
				reported.Store(&r.Misbehavior[0])
			}
		}})
	}
	n.reach(5)
	n.receiveDoubleVote(3, 1)
	n.reach(n.height() + 10)
	require.NotNil(t, reported.Load())
	require.EqualValues(t, ed25519.PubKey(update(3, 0).PubKeyBytes).Address(), reported.Load().Validator.Address)
}

// accuseAndRemove decides evidence against validators 1 and 2 with a transaction that removes 2, and one more block.
func accuseAndRemove(t *testing.T, a *adapter, removal string) {
	ctx, faulty := t.Context(), blocks.Validators{{Key: testKey(1).Public(), Power: 10}, {Key: testKey(2).Public(), Power: 10}}.Members()
	require.NoError(t, errorOf(a.Apply(ctx, consensus.Decided{Height: 1, Payload: a.signedBlock(ctx, nil, removal), Faulty: faulty})))
	require.NoError(t, errorOf(a.Apply(ctx, consensus.Decided{Height: 2, Payload: a.signedBlock(ctx, nil)})))
}

func TestKVStoreSurvivesAnOffenderThatItHasRemoved(t *testing.T) {
	a := idleAdapterOn(t, serveKVStore(t))
	accuseAndRemove(t, a, powerTx(2, 0))
	require.EqualValues(t, 9, a.view.Load(t.Context()).Next.Power(testKey(1).Public()))
}

func TestOffenderDoesNotEscapeAnEvidenceModuleByLeaving(t *testing.T) {
	c, reported := newCluster(t, tendermint.Protocol(), 3), new(atomic.Int64)
	c.editGenesis(`"chain_id"`, `"app_state":{"evidence":{"evidence":[]}},"chain_id"`)
	n := c.start(3, &journal{onFinalize: func(r *comet.FinalizeBlockRequest, _ *comet.FinalizeBlockResponse) {
		reported.Add(int64(len(r.Misbehavior)))
	}})
	n.reach(0)
	accuseAndRemove(t, n.newAdapter(t.Context()), "power 2 0")
	require.EqualValues(t, 2, reported.Load())
}
