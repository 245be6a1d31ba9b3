package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/node/internal/staging"
	"github.com/synodkit/synod/store"
)

// handingOver gives a node the validators 4 and 5 in the state "handed over", and those of the genesis in any other.
func handingOver(c *settings) {
	withStake(func(s any, _ chain.Slot) (ledger.Epoch, bool) {
		if s == "handed over" {
			return epochOf(4, 5), true
		}
		return epochOf(0, 1, 2, 3), true
	})(c)
}

// install stages a state for a target, and installs it.
func (r *rig) install(n *assembly, t *staging.Target, state []byte) error {
	t.Bytes = uint64(len(state))
	r.NoError(n.installer.area.Begin(r.ctx, t))
	for i := range t.Parts() {
		r.NoError(n.installer.area.PutPart(r.ctx, i, state[i*staging.PartBytes:][:t.PartLen(i)]))
	}
	return n.installer.install(r.ctx, t)
}

func TestOnlyTransitionsUpToTheSnapshotMustMatchItsValidators(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks, certificates := r.handover()
		check := func(height int, state string, options ...option) error {
			n := r.open(options...)
			r.NoError(n.installer.area.PutTransition(r.ctx, 0, certificates[1].Bytes()))
			decode := n.installer.checkedDecoder(&staging.Target{Block: blocks[height-1]})
			_, err := decode(strings.NewReader(state), blocks[height-1])
			return err
		}
		r.NoError(check(1, "", handingOver))
		r.ErrorIs(check(1, "handed over", handingOver), errFalseTransitions)
		r.NoError(check(2, "handed over", handingOver))
		r.ErrorIs(check(2, "", handingOver), errFalseTransitions)
		r.NoError(check(2, ""), "the ledger has no stake")
		r.NoError(check(2, "", handingOver, forking), "the engine has no certificates")

		n := r.open(func(c *settings) { c.Decode, c.Encode = nil, nil })
		r.True(n.installer.checkedDecoder(&staging.Target{Block: blocks[0]}) == nil)
	})
}

func TestEngineRestsUntilASnapshotHasTrueTransitions(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks, certificates := r.handover()
		n := r.open(handingOver)
		target := &staging.Target{Block: blocks[2], Certificate: certificates[2].Bytes()}
		r.ErrorIs(r.install(n, target, []byte("handed over")), errFalseTransitions)
		r.ErrorIs(r.within(time.Minute, n.view.awaitCertified), context.DeadlineExceeded)
		_, err := n.cfg.Store.Get([]byte(checkpointKey))
		r.ErrorIs(err, store.ErrNotFound)

		r.NoError(n.installer.area.PutTransition(r.ctx, 0, certificates[1].Bytes()))
		r.NoError(r.install(n, target, []byte("handed over")))
		r.NoError(r.within(time.Minute, n.view.awaitCertified))
		stored, err := n.cfg.Store.Get([]byte(checkpointKey))
		r.NoError(err)
		r.Equal(target.Certificate, stored)

		n.cfg.replacing.Store(r.ctx, true)
		r.NoError(r.within(time.Minute, n.view.awaitCertified), "on a certified chain, only Engine.Suspend holds the engine")
	})
}

func TestSnapshotWithoutACertificateStoresNone(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(forking)
		r.NoError(r.install(n, &staging.Target{Block: branchAfter(r.genesis.Tip(), 5, "", 0)[4]}, nil))
		_, err := n.cfg.Store.Get([]byte(checkpointKey))
		r.ErrorIs(err, store.ErrNotFound)
	})
}
