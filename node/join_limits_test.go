package node

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/light"
)

func TestSentryReplaysOnlyIfItKeepsAllBlocksAndCouldSyncLater(t *testing.T) {
	runRig(t, func(r *rig) {
		replays := func(options ...option) bool { return r.config(options...).replaysForPrivatePeers() }
		noSuspend := func(c *settings) { c.Engine.Suspend = nil }
		r.True(replays(sentry))
		r.False(replays())
		r.False(replays(sentry, retaining))
		r.False(replays(sentry, pinValidators(epochOf(4, 5))))
		r.False(replays(sentry, func(c *settings) { c.CatchUp.Manual = true }))
		r.False(replays(sentry, noSuspend))
		r.True(replays(sentry, noSuspend, forking))
	})
}

func TestJoinGivesUpAfterAMinuteWithoutProgress(t *testing.T) {
	runRig(t, func(r *rig) {
		cfg := r.config(forking, dialling("peer"), func(c *settings) { c.RetryMin = 10 * time.Second })
		r.peer(cfg, "peer", r.shaking(), r.withoutOffer(snapshotAnswer{Busy: true}))
		took := r.timed(func() {
			err := r.within(2*joinPatience, func(ctx context.Context) error {
				_, err := joinErased(ctx, cfg)
				return err
			})
			r.ErrorIs(err, ErrNotJoined)
			r.NotErrorIs(err, context.DeadlineExceeded)
		})
		r.Greater(took, joinPatience)
	})
}

func TestJoinNamesAMissingCertificate(t *testing.T) {
	runRig(t, func(r *rig) {
		cfg := r.config(dialling("peer"))
		r.peer(cfg, "peer", r.shaking(), certifying())
		_, err := joinErased(r.ctx, cfg)
		r.ErrorIs(err, light.ErrNotFound)
	})
}

func TestCertificateSessionsWithOnePeerTakeTurns(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		r.peer(n.cfg, "peer", certifying())
		var ended bool
		r.beside(func(ctx context.Context) error {
			return n.links.askCertificates(ctx, "peer", func(ctx context.Context, _ certificateAsker) error {
				err := env.Sleep(ctx, 2*time.Second)
				ended = true
				return err
			})
		})
		r.sleep(time.Second)
		r.NoError(n.links.askCertificates(r.ctx, "peer", func(context.Context, certificateAsker) error {
			r.True(ended)
			return nil
		}))
	})
}

func TestTransitionArrivesWithoutAPage(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		_, certificates := r.handover()
		var pages int
		r.peer(n.cfg, "peer", certifying(certificates...), counting(&pages, snapshotAnswer{}))
		r.NoError(n.links.askCertificates(r.ctx, "peer", func(ctx context.Context, asker certificateAsker) error {
			source := &pagedPeer{peerSource: peerSource{asker}, links: n.links, peer: "peer"}
			page, err := source.Transitions(ctx, 0)
			r.NoError(err)
			r.Len(page, 1)
			r.Equal(1, pages)
			return nil
		}))
	})
}

// In handover, the keys of the genesis sign the blocks 1 and 2, and the keys 4 and 5 the later ones.
func TestPinnedValidatorsMustHaveSignedTheSnapshotOrALaterBlock(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks, all := r.handover()
		verify := func(pinned ledger.Epoch, height int, certificates ...light.Certificate) error {
			return r.verifySnapshot(r.trust(pinValidators(pinned)), blocks[height-1], certifying(certificates...), showing(blocks...))
		}
		r.NoError(verify(epochOf(0, 1, 2, 3), 2, all...))
		r.ErrorIs(verify(epochOf(0, 1, 2, 3), 3, all...), errPinUnmet)
		r.NoError(verify(epochOf(4, 5), 4, all...))
		// The peer calls the last certificate its newest, so the snapshot is of a block that came after that.
		r.NoError(verify(epochOf(4, 5), 3, all[2], all[1]))
	})
}

func TestPinnedSnapshotAtAChangeNeedsASignatureOfTheNextValidators(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks, all := r.handover()
		verify := func(b chain.Block, certificates ...light.Certificate) error {
			return r.verifySnapshot(r.trust(pinBlock(b)), b, certifying(certificates...))
		}
		r.NoError(verify(blocks[0], all[0]), "this block changes nothing")
		r.ErrorAs(verify(blocks[1], all[1]), new(transient))
		r.NoError(verify(blocks[1], all[1], all[3]), "any later block will do")
		r.NoError(verify(blocks[1], all[2], all[1]))
		r.ErrorIs(verify(blocks[1], forgedAt(3, all)[2], all[1]), errUnsigned)
	})
}
