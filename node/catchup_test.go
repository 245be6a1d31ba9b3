package node

import (
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/node/internal/staging"
	"github.com/synodkit/synod/node/light"
)

func catchUpOf(n *assembly) *catchUp {
	return &catchUp{cfg: n.cfg, alerts: n.alerts, view: n.view, pruning: n.pruning, pin: n.pinGuard, installer: n.installer, newSync: n.newStateSync}
}

// obstacle returns why a running node would take no snapshot.
func (r *rig) obstacle(n *assembly) error {
	c := catchUpOf(n)
	s, err := c.prepare(r.ctx, rigQuery(r, n.Finalized))
	r.NoError(err)
	return c.choosePin(r.ctx, s.trust)
}

func TestCatchUpSaysWhyItTakesNoSnapshot(t *testing.T) {
	runRig(t, func(r *rig) {
		r.NoError(r.obstacle(r.open()))
		r.ErrorContains(r.obstacle(r.open(func(c *settings) { c.Decode, c.Encode = nil, nil })), "no Decode or no state roots")
		r.ErrorContains(r.obstacle(r.open(func(c *settings) { c.extensions.Rooted = nil })), "no Decode or no state roots")
		r.ErrorContains(r.obstacle(r.open(func(c *settings) { c.Engine.Suspend = nil })), "no Suspend")

		first := blockAfter(r.genesis.Tip(), 1, "")
		r.ErrorContains(r.obstacle(r.open(withKey(0), pinBlock(first))), "no fixed pin can name")
		manual := func(c *settings) { c.CatchUp.Manual = true }
		r.ErrorIs(r.obstacle(r.open(manual)), errNeedsPin)
		r.NoError(r.obstacle(r.open(manual, pinBlock(first))))
	})
}

func TestNoPinDeletesTheBlocksOfAnArchive(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks := branchAfter(r.genesis.Tip(), 2, "")
		obstacle := func(options ...option) error {
			n := r.open(options...)
			r.grow(n, blocks[0])
			return r.obstacle(n)
		}
		noPin := func(*settings) {}
		for _, pin := range []option{noPin, pinBlock(blocks[1]), pinFrom(blocks[1].Header.Hash()), pinValidators(epochOf(4, 5))} {
			r.ErrorIs(obstacle(pin), errArchive)
			r.ErrorIs(obstacle(pin, func(c *settings) { c.CatchUp.Manual = true }), errArchive)
			r.NoError(obstacle(pin, retaining))
		}
	})
}

func TestExpiredValidatorsVouchForNoSnapshot(t *testing.T) {
	runRig(t, func(r *rig) {
		period := func(c *settings) { c.CatchUp.TrustPeriod = presentSlot * time.Second }
		n := r.open(period, stakeEngine)
		r.NoError(r.obstacle(n))
		r.sleep(time.Second)
		r.ErrorIs(r.obstacle(n), light.ErrExpired)
		r.NoError(r.obstacle(r.open(period)), "without stake, the validators cannot have left")
		r.NoError(r.obstacle(r.open(period, stakeEngine, pinBlock(blockAfter(r.genesis.Tip(), 1, "")))))
	})
}

func TestChainThatAMinorityHasBuiltIsNotContinuedByASnapshot(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(forking, func(c *settings) { c.Retain = 100 })
		r.grow(n, branchAfter(r.genesis.Tip(), 5, "", 0)...)
		r.ErrorContains(r.obstacle(n), "may be on a private fork")
		r.grow(n, blockAfter(rigQuery(r, n.Tip), 6, "", 1))
		r.NoError(r.obstacle(n))
	})
}

func TestValidatorWithAnEmptyStoreTakesOnlyASnapshotFromAfterItsStart(t *testing.T) {
	runRig(t, func(r *rig) {
		verify := func(key int, slot chain.Slot) error {
			s, err := catchUpOf(r.open(withKey(key))).prepare(r.ctx, r.genesis.Tip())
			r.NoError(err)
			b := blockAfter(r.genesis.Tip(), slot, "")
			return r.verifySnapshot(s.trust, b, certifying(light.Certificate{Block: b, Proof: []byte(goodProof)}))
		}
		r.ErrorContains(verify(0, presentSlot+12), "waits for a snapshot after slot")
		r.NoError(verify(0, presentSlot+13))
		r.NoError(verify(4, 1), "this key has never voted")
	})
}

func TestSnapshotDoesNotReplaceAChainThatHasMovedOn(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		blocks := branchAfter(r.genesis.Tip(), 5, "")
		r.grow(n, blocks[0])
		r.ErrorIs(catchUpOf(n).install(r.ctx, r.genesis.Tip(), &staging.Target{Block: blocks[4]}), chainsel.ErrConflict)
		r.Equal(blocks[0].Header.Tip(), rigQuery(r, n.Tip))
		r.NoError(catchUpOf(n).install(r.ctx, blocks[0].Header.Tip(), &staging.Target{Block: blocks[4]}))
		r.Equal(blocks[4].Header.Tip(), rigQuery(r, n.Tip))
	})
}
