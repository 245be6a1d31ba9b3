package hosted

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/light"
)

func (r *rig) startDAG() (*node.Engine, *batchApp) {
	e := r.start(New(spyOn(r, bullshark.Protocol()), r.cfg))
	a := r.given.App.(*batchApp)
	r.attach(a.app)
	return e, a
}

func TestBatchMustBeBoundedAndOfThePresent(t *testing.T) {
	runRig(t, func(r *rig) {
		e, a := r.startDAG()
		r.scope.Go("engine", func(ctx context.Context) error { return e.Run(ctx, r.tree) })
		r.NoError(env.Sleep(r.ctx, time.Millisecond))
		validate := func(slot chain.Slot, txs int) error {
			return a.Validate(r.ctx, 1, blockapp.Batch{Slot: slot, Txs: make([][]byte, txs)}.Encode())
		}
		r.NoError(validate(presentSlot, blockapp.BatchTxsMax))
		r.ErrorContains(validate(presentSlot, blockapp.BatchTxsMax+1), "a batch has more than")
		r.ErrorAs(validate(presentSlot+1, 1), new(*host.Later))
		r.ErrorAs(validate(1, 1), new(*host.Later))
	})
}

// awaitingProof returns an attester whose window holds the first block, with only its own attestation.
func (r *rig) awaitingProof() (*attester, chain.Block) {
	_, a := r.startDAG()
	b := r.decide("")
	r.NoError(a.proofs.resume(r.ctx, r.tree))
	r.NoError(a.proofs.openBlocks(r.ctx, r.tree, 1))
	return a.proofs, b
}

// attestations returns those of two other validators, which are a proof.
func (r *rig) attestations(a *attester, b chain.Block) (all []byte) {
	for i := 1; i <= 2; i++ {
		all = slices.Concat(all, a.window.Load(r.ctx).by.Attest(rigKey(i), b.Header.Hash()))
	}
	return all
}

func TestOnlyAttestationsOfOurBlockProveIt(t *testing.T) {
	runRig(t, func(r *rig) {
		a, ours := r.awaitingProof()
		differs, err := a.take(r.ctx, 1, [][]byte{r.attestations(a, blockAfter(r.cfg.Genesis.Tip(), 1, "rival"))})
		r.NoError(err)
		r.True(differs)
		r.Zero(a.window.Load(r.ctx).complete())
		differs, err = a.take(r.ctx, 1, [][]byte{r.attestations(a, ours)})
		r.NoError(err)
		r.False(differs)
		r.Equal(1, a.window.Load(r.ctx).complete())
	})
}

func TestOnlyAProvedRivalOfTheSameSlotStopsTheNode(t *testing.T) {
	runRig(t, func(r *rig) {
		a, ours := r.awaitingProof()
		show := func(b, attested chain.Block) *chain.Header {
			ask := func(attestationQuestion) (attestationAnswer, error) {
				return attestationAnswer{Blocks: [][]byte{b.Header.Bytes()}}, nil
			}
			r.NoError(a.seekRival(r.ctx, ask, a.window.Load(r.ctx), r.attestations(a, attested)))
			return a.rival.Load(r.ctx)
		}
		rival := blockAfter(r.cfg.Genesis.Tip(), 1, "rival")
		restored := blockAfter(r.cfg.Genesis.Tip(), 2, "rival")
		r.Nil(show(ours, ours))
		r.Nil(show(rival, ours))
		r.Nil(show(restored, restored))
		r.NotNil(show(rival, rival))
		r.ErrorIs(a.yieldToRival(r.ctx), host.ErrDiverged)
	})
}

func TestProofOfAnotherHeightIsNoAnswer(t *testing.T) {
	runRig(t, func(r *rig) {
		_, dag := r.startDAG()
		a := dag.proofs
		first := r.decide("")
		joined := r.decide("")
		r.decide("of the change")
		r.put(checkpointKey, light.Certificate{Block: joined, Proof: []byte("of the snapshot")}.Bytes())

		proof, err := a.transitionProof(r.ctx, changeHeight)
		r.NoError(err)
		r.Equal("of the change", string(proof))
		_, err = a.transitionProof(r.ctx, changeHeight-1)
		r.ErrorIs(err, light.ErrNotFound)

		proof, err = a.storedProof(r.ctx, joined.Header)
		r.NoError(err)
		r.Equal("of the snapshot", string(proof))
		_, err = a.storedProof(r.ctx, first.Header)
		r.ErrorIs(err, light.ErrNotFound)
	})
}

func TestDamagedRecordOfProofsIsAnError(t *testing.T) {
	runRig(t, func(r *rig) {
		_, a := r.startDAG()
		r.put(provedKey, make([]byte, 9))
		r.ErrorContains(a.proofs.resume(r.ctx, r.tree), "has 9 bytes, want 8")
	})
}
