package node

import (
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/light"
)

// stakeEngine gives the node an engine with stake, and leaves it the validators of the genesis.
func stakeEngine(c *settings) { c.Engine.Stake = true }

// late gives the node a trust period that has passed since the genesis.
func late(c *settings) {
	stakeEngine(c)
	c.CatchUp.TrustPeriod = time.Minute
}

func TestChangingStakeNeedsATrustPeriod(t *testing.T) {
	runRig(t, func(r *rig) {
		changing := withStake(func(any, chain.Slot) (ledger.Epoch, bool) { return ledger.GenesisEpoch(r.genesis), true })
		start := func(change option) error {
			_, err := newAssembly(r.config(changing, trustPeriod(0), change))
			return err
		}
		r.ErrorContains(start(func(*settings) {}), "TrustPeriod is missing")
		r.NoError(start(trustPeriod(light.Forever)))
		r.NoError(start(func(c *settings) { c.extensions.FixedStake = true }))
		r.NoError(start(func(c *settings) { c.Engine.Stake = false }))
		r.NoError(start(func(c *settings) { c.offline = true }))
	})
}

func TestLateNodeNeedsAPinUnlessTheNetworkMayNeedIt(t *testing.T) {
	runRig(t, func(r *rig) {
		const newcomer = 9
		handover := withStake(func(_ any, slot chain.Slot) (ledger.Epoch, bool) {
			if slot == 0 {
				return ledger.GenesisEpoch(r.genesis), true
			}
			return epochOf(newcomer), true
		})
		closed := func(options ...option) bool {
			return r.open(append([]option{handover, late}, options...)...).view.pin.closed.Load(r.ctx)
		}
		r.True(closed())
		r.True(closed(withKey(newcomer+1)), "a key without a seat")
		r.False(closed(withKey(0)), "a seat in the last set")
		r.False(closed(withKey(newcomer)), "a seat after the next block")
		r.False(closed(sentry))
		r.False(closed(trustPeriod(time.Hour)))
		r.False(closed(func(c *settings) { c.Engine.Stake = false }))
	})
}

func TestLateValidatorThatWaitsForItsPinIsToldHowANetworkRestarts(t *testing.T) {
	runRig(t, func(r *rig) {
		remedy := func(options ...option) string {
			n := r.open(append(options, late, pinBlock(blockAfter(r.genesis.Tip(), 1, "")))...)
			r.True(n.view.pin.closed.Load(r.ctx))
			return rigQuery(r, n.pinGuard.condition).Remedy
		}
		r.Contains(remedy(withKey(0)), "without a pin")
		r.Contains(remedy(sentry), "without a pin")
		r.NotContains(remedy(), "without a pin")
	})
}

func TestLateSentryIsLeftToReplayOnlyIfItCan(t *testing.T) {
	runRig(t, func(r *rig) {
		_, err := joinErased(r.ctx, r.config(late, sentry))
		r.ErrorIs(err, ErrNotJoined)
		halts := func(c *settings) { c.extensions.Halt = func(any) error { return ledger.ErrHalt } }
		_, err = joinErased(r.ctx, r.config(late, sentry, halts))
		r.ErrorIs(err, ErrPinnedJoin)
	})
}

// The validators of that pin may have withdrawn since, and could sign a snapshot.
func TestPinOfAnEarlierStartPermitsNoSnapshot(t *testing.T) {
	runRig(t, func(r *rig) {
		pin := pinValidators(epochOf(4, 5))
		first := r.open(late, retaining, pin)
		r.NoError(r.obstacle(first))
		r.NoError(first.pinGuard.record(r.ctx, first.cfg.pin(), metPinKey, usedPinKey))
		r.ErrorIs(r.obstacle(r.open(late, retaining, pin, withStore(first.cfg.Store))), light.ErrExpired)
	})
}

func TestArchiveThatIsTooLateForAReplayIsToldOfALongerPeriod(t *testing.T) {
	runRig(t, func(r *rig) {
		remedy := func(slots time.Duration, options ...option) string {
			aged := func(c *settings) { c.Genesis.Start = env.Now(r.ctx).Add(-slots * time.Second).UTC() }
			return rigQuery(r, r.open(append(options, late, aged)...).pinGuard.condition).Remedy
		}
		const advice = "--trust-period (CatchUpConfig.TrustPeriod) above 583h"
		r.Contains(remedy(linkMax+1), advice)
		r.Contains(remedy(linkMax+1, pinBlock(blockAfter(r.genesis.Tip(), 1, ""))), advice)
		r.NotContains(remedy(linkMax), "--trust-period")
		r.NotContains(remedy(linkMax+1, retaining), "--trust-period")
	})
}

// The pin that it needs would otherwise let any peer that prunes replace its history.
func TestLateArchiveTakesNoSnapshotWhileAPeerShowsTheWayToItsPin(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(late, dialling("a", "b"), pinBlock(blockAfter(r.genesis.Tip(), 1, "")))
		needs := func() bool { return rigQuery(r, catchUpOf(n).needsSnapshot) }
		search := r.pinSearch(n)
		r.pruned(n, "a")
		r.False(needs())
		r.sleep(archivePatience - 1)
		search.noteProgress(r.ctx, headersPerAnswer)
		r.sleep(archivePatience - 1)
		r.False(needs())
		search.noteProgress(r.ctx, headersPerAnswer) // a peer begins again
		r.sleep(1)
		r.True(needs())
	})
}
