package hosted

import (
	"context"
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/light"
)

const checkpointKey = "node/certificate/joined"

func (r *rig) startBFT() (*node.Engine, *app) {
	e := r.start(New(spyOn(r, tendermint.Protocol()), r.cfg))
	a := r.given.App.(*app)
	r.attach(a)
	return e, a
}

func TestProposalMustFollowItsAncestorsAndNotBeAhead(t *testing.T) {
	runRig(t, func(r *rig) {
		_, a := r.startBFT()
		first := blockAfter(r.tip(), presentSlot-1, "")
		second := blockAfter(first.Header.Tip(), presentSlot, "")
		r.NoError(a.ValidateOn(r.ctx, nil, first.Bytes()))
		r.ErrorIs(a.ValidateOn(r.ctx, nil, second.Bytes()), node.ErrNotNext)
		r.NoError(a.ValidateOn(r.ctx, [][]byte{first.Bytes()}, second.Bytes()))

		future := blockAfter(r.tip(), 10*presentSlot, "")
		r.ErrorAs(a.Validate(r.ctx, 1, future.Bytes()), new(*host.Later))
		r.False(r.tree.Has(r.ctx, future.Header.Hash()), "it was executed")
	})
}

func TestChainThatIsAheadOfConsensusAcceptsOnlyItsOwnBlock(t *testing.T) {
	runRig(t, func(r *rig) {
		_, a := r.startBFT()
		decided := r.decide("")
		r.NoError(a.Validate(r.ctx, 1, decided.Bytes()))
		r.ErrorIs(a.Validate(r.ctx, 1, blockAfter(r.cfg.Genesis.Tip(), 1, "rival").Bytes()), node.ErrNotNext)
	})
}

func TestChainThatIsBehindConsensusHasLostData(t *testing.T) {
	runRig(t, func(r *rig) {
		_, a := r.startBFT()
		r.decide("")
		r.NoError(a.Restore(r.ctx, consensus.Snapshot{Height: 1}))
		r.ErrorContains(a.Restore(r.ctx, consensus.Snapshot{Height: 2}), "has lost data")
	})
}

func TestOwnTimeMustBeConfirmedAndHaveBegun(t *testing.T) {
	runRig(t, func(r *rig) {
		_, a := r.startBFT()
		r.ErrorContains(a.CheckOwnTime(r.ctx, presentSlot), "do not confirm", "the tip is old, and no other clock is known")
		r.NoError(r.tree.Append(r.ctx, blockAfter(r.tip(), presentSlot-1, "")))
		r.NoError(a.CheckOwnTime(r.ctx, presentSlot))
		r.ErrorContains(a.CheckOwnTime(r.ctx, presentSlot+1), "do not confirm")
	})
}

func TestEngineTakesNoFalseCertificateAndNoDamagedCheckpoint(t *testing.T) {
	runRig(t, func(r *rig) {
		e, _ := r.startBFT()
		_, err := e.Finality.Verifier.Verify(light.GenesisTrust(r.cfg.Genesis), light.Certificate{Block: r.decide(""), Proof: []byte("forged")})
		r.ErrorIs(err, light.ErrForged)
		r.put(checkpointKey, []byte("damaged"))
		r.ErrorContains(e.Run(r.ctx, r.tree), checkpointKey)
	})
}

// startGadget starts a node whose producer accepts every header.
func (r *rig) startGadget() *gadgetApp {
	producer := &node.Engine{
		Name: "any", Run: func(context.Context, *node.Tree) error { return nil },
		Forks: &node.Forks{
			CheckHeader: func(*chain.Header) error { return nil },
			Author:      func(*chain.Header) sign.PublicKey { return rigKey(0).Public() },
		},
	}
	r.start(NewGadget(spyOn(r, grandpa.Protocol()), producer, r.cfg))
	g := r.given.App.(*gadgetApp)
	g.chain = r.tree
	r.attach(g.blocks)
	return g
}

func TestGadgetVotesOnlyForSelectedBlocksOfThePresent(t *testing.T) {
	runRig(t, func(r *rig) {
		g := r.startGadget()
		selected := blockAfter(r.tip(), presentSlot, "")
		future := blockAfter(r.tip(), presentSlot+1, "")
		r.NoError(r.tree.Submit(r.ctx, selected))
		payload, err := g.selectedPayload(r.ctx, selected.Header)
		r.NoError(err)
		r.NoError(g.Validate(r.ctx, 1, payload))
		_, err = g.selectedPayload(r.ctx, future.Header)
		r.ErrorIs(err, chainsel.ErrNotFound)
		r.ErrorContains(g.Validate(r.ctx, 1, append(make([]byte, len(chain.Hash{})), future.Bytes()...)), "ahead, limit is")
		payload[0]++
		r.ErrorContains(g.Validate(r.ctx, 1, payload), "comes with the change")
	})
}

func TestFinalityThatIsBehindTheGadgetHasLostData(t *testing.T) {
	runRig(t, func(r *rig) {
		g := r.startGadget()
		b := blockAfter(r.tip(), 1, "")
		r.NoError(r.tree.Submit(r.ctx, b))
		r.ErrorContains(g.Restore(r.ctx, consensus.Snapshot{Height: 1}), "has lost data")
		r.NoError(r.tree.Append(r.ctx, b))
		r.NoError(g.Restore(r.ctx, consensus.Snapshot{Height: 1}))
	})
}
