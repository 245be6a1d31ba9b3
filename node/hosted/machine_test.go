package hosted

import (
	"bytes"
	"errors"
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/stm"
)

func (r *rig) startLog() (*node.Engine, *machine) {
	e := r.start(New(logSpy{raft.FixedProtocol(), r}, r.cfg))
	m := r.given.Log.Machine.(*machine)
	m.chain = r.tree
	m.started.Store(r.ctx, r.tree)
	return e, m
}

func TestLeaderProposesNoBlockThatItsLedgerRefuses(t *testing.T) {
	runRig(t, func(r *rig) {
		_, m := r.startLog()
		_, err := m.commitBlock(r.ctx, 1, unluckySlot)
		r.NoError(err, "only the slot is lost")
		_, err = m.commitBlock(r.ctx, 1, unluckySlot+1)
		r.ErrorIs(err, replog.ErrNotLeader, "a valid block goes on to its review")
	})
}

func TestDeposedLeaderGetsNoApproval(t *testing.T) {
	runRig(t, func(r *rig) {
		_, m := r.startLog()
		m.review.confirmed = 0 // the leader knows that it has no reviewers
		b := blockAfter(r.tip(), 1, "")
		r.NoError(m.review.approve(r.ctx, b, func(*stm.Tx) bool { return true }))
		r.ErrorIs(m.review.approve(r.ctx, b, func(*stm.Tx) bool { return false }), replog.ErrNotLeader)
	})
}

func TestRefusalOfACheckedBlockSurvivesAPowerLoss(t *testing.T) {
	runRig(t, func(r *rig) {
		_, m := r.startLog()
		refused := blockAfter(r.tip(), unluckySlot, "")
		_, err := m.Apply(r.ctx, 1, m.marker)
		r.NoError(err)
		_, err = m.Apply(r.ctx, 2, refused.Bytes())
		r.ErrorIs(err, node.ErrDiverged)

		restarted := &machine{adapter: &adapter{name: m.name}}
		restarted.Store, err = r.disk.Images(r.ctx)[0].Open(r.ctx)
		r.NoError(err)
		r.ErrorIs(restarted.refuse(r.ctx, refused.Header, errors.New("unlucky")), node.ErrDiverged)
	})
}

func TestSnapshotOfALogIsOneHeight(t *testing.T) {
	runRig(t, func(r *rig) {
		_, m := r.startLog()
		r.NoError(m.RestoreSnapshot(r.ctx, 1, bytes.NewReader(make([]byte, 8))))
		r.ErrorContains(m.RestoreSnapshot(r.ctx, 1, bytes.NewReader(make([]byte, 9))), "9 bytes, want 8")
	})
}

func TestFeedTakesOnlyTheAskedBlockWithAMembersSignature(t *testing.T) {
	runRig(t, func(r *rig) {
		e, m := r.startLog()
		f := newFeed(m.adapter, e.Finality.Verifier)
		signed := func(b chain.Block, key int) []byte {
			public, hash := rigKey(key).Public(), b.Header.Hash()
			return light.Certificate{Block: b, Proof: append(public[:], f.domain.Sign(rigKey(key), hash[:])...)}.Bytes()
		}
		first := blockAfter(r.tip(), 1, "")
		offer := func(from chain.BlockNo, raws ...[]byte) error {
			_, err := f.append(r.ctx, "peer", from, raws)
			return err
		}
		r.ErrorIs(offer(1, signed(first, 4)), light.ErrForged)
		r.NoError(offer(1, signed(first, 1)))
		r.ErrorIs(offer(2, signed(first, 1)), light.ErrForged)

		second := blockAfter(first.Header.Tip(), first.Header.Slot()+1, "")
		third := blockAfter(second.Header.Tip(), second.Header.Slot()+1, "")
		fourth := blockAfter(third.Header.Tip(), third.Header.Slot()+1, "")
		r.NoError(offer(2, signed(second, 1), signed(third, 1), signed(fourth, 4)))
		r.Equal(third.Header.Tip(), r.tip(), "a run ends before a forged certificate")
	})
}
