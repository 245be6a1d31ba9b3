package node

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/internal/staging"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p"
)

func pinBlock(b chain.Block) option { return func(c *settings) { c.JoinBlock = b.Header.Hash() } }

func pinValidators(e ledger.Epoch) option {
	return func(c *settings) { c.JoinValidators = e.SetHash() }
}

// certifying is the script of a peer with these certificates, in ascending order. At most one is a transition.
func certifying(all ...light.Certificate) script {
	return answering(certificateProtocol(), func(q certificateQuestion) (a certificateAnswer) {
		for _, c := range all {
			height := uint64(c.Height())
			if q.Transition && height > q.Height && len(c.Next) > 0 || !q.Transition && (q.Height == 0 || q.Height == height) {
				a.Certificate = c.Bytes()
			}
		}
		return a
	})
}

// handover returns four certified blocks. The second hands the chain to the keys 4 and 5.
func (r *rig) handover() (blocks []chain.Block, certificates []light.Certificate) {
	next := epochOf(4, 5)
	digest := next.SetHash()
	blocks = branchAfter(r.genesis.Tip(), 1, "")
	blocks = append(blocks, blockAfter(blocks[0].Header.Tip(), 2, "", digest[:]...))
	blocks = append(blocks, branchAfter(blocks[1].Header.Tip(), 2, "")...)
	for _, b := range blocks {
		certificates = append(certificates, light.Certificate{Block: b, Proof: []byte(goodProof)})
	}
	certificates[1].Next = next.Validators
	return blocks, certificates
}

func forgedAt(height int, certificates []light.Certificate) []light.Certificate {
	certificates = slices.Clone(certificates)
	certificates[height-1].Proof = []byte("forged")
	return certificates
}

// verifySnapshot returns the verdict on a new peer's snapshot after a block.
func (r *rig) verifySnapshot(trust *syncTrust, after chain.Block, scripts ...script) error {
	r.peer(trust.cfg, "peer", scripts...)
	return trust.withPeer(r.ctx, "peer", func(verify verifyOffer) error {
		_, err := verify(r.ctx, chain.Snapshot{After: after})
		return err
	})
}

func (r *rig) trust(options ...option) *syncTrust { return r.open(options...).newStateSync().trust }

func TestSnapshotNeedsTheCertificateOfItsBlock(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks, certificates := r.handover()
		r.NoError(r.verifySnapshot(r.trust(), blocks[2], certifying(certificates...)))
		for height := 2; height <= 4; height++ {
			r.ErrorIs(r.verifySnapshot(r.trust(), blocks[2], certifying(forgedAt(height, certificates)...)), errUnsigned, "block %d", height)
		}
		r.ErrorIs(r.verifySnapshot(r.trust(), blocks[2], certifying(certificates[:2]...)), light.ErrNotFound)
		undecided := blockAfter(blocks[1].Header.Tip(), 3, "other")
		r.ErrorIs(r.verifySnapshot(r.trust(), undecided, certifying(certificates...)), light.ErrForged)
	})
}

func TestSnapshotMustBeOfUseToTheNode(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks := branchAfter(r.genesis.Tip(), 3, "", 0)
		trust := r.trust(forking, func(c *settings) { c.HaltAt = 2 })
		trust.above = 1
		r.ErrorContains(r.verifySnapshot(trust, blocks[0]), "want one above 1")
		r.NoError(r.verifySnapshot(trust, blocks[1]))
		r.ErrorContains(r.verifySnapshot(trust, blocks[2]), "halt at 2")
		trust.cfg.extensions.Rooted = zeroRoots(false)
		r.ErrorContains(r.verifySnapshot(trust, blocks[1]), "no state root")
	})
}

func TestHeadersMustLinkASnapshotToThePin(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks := branchAfter(r.genesis.Tip(), 4, "true", 0)
		other := branchAfter(r.genesis.Tip(), 4, "false", 0)
		trust := r.trust(forking, pinBlock(blocks[3]))
		r.NoError(r.verifySnapshot(trust, blocks[0], showing(blocks...)))
		r.ErrorIs(r.verifySnapshot(trust, other[0], showing(other...)), errPinUnmet)
		for joint := 1; joint < len(blocks); joint++ {
			spliced := slices.Concat(other[:joint], blocks[joint:])
			r.ErrorIs(r.verifySnapshot(trust, other[0], showing(spliced...)), errPinUnmet, "after block %d", joint)
		}
	})
}

func TestEndlessHeadersAreGivenUp(t *testing.T) {
	long.SkipUnlessWide(t)
	var last chain.Tip
	endless := func(_ context.Context, _ p2p.PeerID, from chain.BlockNo, count int) (headers [][]byte, _ error) {
		require.LessOrEqual(t, from, chain.BlockNo(linkMax+1))
		for range count {
			h := chain.NewHeader(chain.Fields{Slot: last.Point.Slot + 1, BlockNo: last.BlockNo + 1, Prev: last.Point.Hash}, nil)
			headers = append(headers, h.Bytes())
			last = h.Tip()
		}
		return headers, nil
	}
	require.ErrorContains(t, walkHeaders(t.Context(), endless, "peer", last, chain.Hash{1}, func(chain.Hash) {}), "lack block")
}

func TestPinnedValidatorsMustHaveSigned(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks, certificates := r.handover()
		verify := func(pinned ledger.Epoch, certificates []light.Certificate) error {
			return r.verifySnapshot(r.trust(pinValidators(pinned)), blocks[0], certifying(certificates...), showing(blocks...))
		}
		r.NoError(verify(epochOf(4, 5), certificates))
		r.ErrorIs(verify(epochOf(4, 6), certificates), errPinUnmet)
		r.ErrorIs(verify(epochOf(4, 5), certificates[:2]), errPinUnmet)
		r.ErrorIs(verify(epochOf(4, 5), forgedAt(3, certificates)), errUnsigned)
	})
}

func TestTransitionsMustLeadToTheValidatorsOfTheState(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(withStake(func(s any, _ chain.Slot) (ledger.Epoch, bool) {
			if s == "handed over" {
				return epochOf(4, 5), true
			}
			return epochOf(0, 1, 2, 3), true
		}))
		blocks, certificates := r.handover()
		target := &staging.Target{Block: blocks[2]}
		r.ErrorIs(n.installer.checkValidators(target, "handed over"), errFalseTransitions)
		r.NoError(n.installer.area.PutTransition(r.ctx, 0, certificates[1].Bytes()))
		r.NoError(n.installer.checkValidators(target, "handed over"))
		r.ErrorIs(n.installer.checkValidators(target, ""), errFalseTransitions)
	})
}

func TestJoinSaysWhyItCannotBegin(t *testing.T) {
	runRig(t, func(r *rig) {
		pinned := pinValidators(epochOf(4, 5))
		for _, c := range []struct {
			is      error
			cause   string
			options []option
		}{
			{ErrNotJoined, "no Config.Decode", []option{func(c *settings) { c.Decode, c.Encode = nil, nil }}},
			{ErrNotJoined, "cannot prove a block final", []option{func(c *settings) { c.Engine.Finality = nil }}},
			{ErrNotJoined, "cannot prove a block final", []option{forking, func(c *settings) { c.Engine.Forks.Vouch = nil }}},
			{ErrPinnedJoin, "cannot check Config.JoinValidators", []option{forking, pinned}},
			{ErrNotJoined, "may have voted", []option{withKey(0)}},
			{ErrNotJoined, "too young", []option{func(c *settings) { c.K = presentSlot }}},
			{ErrPinnedJoin, "the trust period is 1m0s", []option{late}},
		} {
			_, err := joinErased(r.ctx, r.config(c.options...))
			r.ErrorIs(err, c.is)
			r.ErrorContains(err, c.cause)
		}
		_, err := joinErased(r.ctx, r.config(func(c *settings) { c.CatchUp.TrustPeriod = time.Hour }))
		r.Equal(ErrNotJoined, err, "it lacks only peers")
	})
}
