package tendermint

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/store"
)

func TestReasonsOutliveARestart(t *testing.T) {
	block := rigBlock(1)
	for name, received := range map[string][][]byte{
		"for a lock":          slices.Concat(rigMessages(Proposal, 1, 0, block, 0), rigMessages(Prevote, 1, 0, block, 0, 1)),
		"for the next round":  rigMessages(Precommit, 1, 0, nil, 0, 1, 2),
		"for a skipped round": slices.Concat(rigMessages(Proposal, 1, 5, []byte("invalid"), 1), rigMessages(Prevote, 1, 5, nil, 2)),
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				r.start()
				r.receive(received...)
				r.sleep(time.Minute) // it votes, which syncs
				for range 2 {
					r.NoError(r.disk.PowerLoss(r.ctx))
					r.start()
					r.ElementsMatch(received, r.relayed())
				}
				r.advance(1)
				r.Zero(r.keys(keyJournal))
			})
		})
	}
}

func TestStartSyncsWhatAKilledProcessWrote(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		r.receive(rigMessages(Prevote, 1, 0, nil, 0)...)
		r.Greater(len(r.disk.Images(r.ctx)), 1)
		r.start()
		r.Len(r.disk.Images(r.ctx), 1)
	})
}

type slowToApply struct{ nothing }

func (slowToApply) Apply(ctx context.Context, _ consensus.Decided) (consensus.Outcome, error) {
	return consensus.Outcome{}, env.Sleep(ctx, time.Hour)
}

// Rules that have decided vote no more, so the validator must finish the height without help.
func TestCertificateOutlivesARestart(t *testing.T) {
	block := rigBlock(1)
	for _, received := range [][][]byte{
		slices.Concat(rigMessages(Proposal, 1, 0, block, 0), rigMessages(Precommit, 1, 0, block, 0, 1, 2)),
		{rigDecision(1, block, 0, 1, 2)},
	} {
		withRig(t, func(r *rig) {
			r.config.App = slowToApply{}
			r.start()
			r.receive(received...)
			r.Zero(r.height())
			r.config.App = r.app
			r.start()
			r.Equal(1, r.height())
		})
	}
}

func TestRestartAfterManyRounds(t *testing.T) {
	const rounds = 64
	withRig(t, func(r *rig) {
		r.start()
		for round := range Round(rounds) {
			r.receive(rigMessages(Prevote, 1, round, nil, 0, 1, 2)...)
			r.sleep(time.Minute)
		}
		r.Equal(rounds/4, r.app.prepared, "each of its rounds has a new value")
		r.start()
		r.GreaterOrEqual(len(r.own()), 2*rounds)
	})
}

func TestFirstValidatorsAreStored(t *testing.T) {
	withRig(t, func(r *rig) {
		alone := r.config.Members[rigSelf:]
		r.start()
		r.config.Members = alone
		r.start()
		r.ErrorIs(r.ended(), host.ErrConfig)
		r.config.Members = nil
		r.start()
		r.advance(2)

		var b store.Batch // as in a store of v0.1.0
		b.Delete([]byte(keyGenesis))
		_, err := r.config.Store.Apply(r.ctx, &b, store.Durable)
		r.NoError(err)
		for _, r.config.Members = range [][]consensus.Member{nil, alone} {
			r.sleep(time.Second)
			r.start()
			r.True(r.votes())
			r.Equal(2, r.height())
		}
	})
}

func TestValidatorVotesAgainAfterFollowing(t *testing.T) {
	withRig(t, func(r *rig) {
		sign := r.config.Sign
		r.start()
		r.True(r.votes())
		r.config.Sign = nil
		r.start()
		r.advance(5)
		r.config.Sign = sign
		r.start()
		r.True(r.votes())
	})
}

func TestLoweringKeepLeavesWhatARestartNeeds(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		r.advance(11)
		r.config.SnapshotEvery, r.config.Keep = 5, 5
		for h := 12; h < 16; h++ {
			r.start()
			r.advance(Height(h))
			r.Equal(h, r.height())
		}
		r.Equal(5, r.keys(keyDecision))
		for h, want := range []error{0: host.ErrNotDecided, 1: host.ErrPruned, 10: host.ErrPruned, 16: host.ErrNotDecided} {
			_, err := r.replica.Decision(r.ctx, uint64(h))
			if want != nil || h > 10 {
				r.ErrorIs(err, want, h)
			}
		}
	})
}

func TestSnapshotsOfAnySize(t *testing.T) {
	withRig(t, func(r *rig) {
		r.config.SnapshotEvery = 1
		r.start()
		for i, size := range []int{partBytes, store.BatchBytesMax + 1, partBytes + 1, 1} {
			r.app.state = bytes.Repeat([]byte{1, 2, byte(i)}, size/3+1)[:size]
			r.advance(Height(i + 1))
			r.start()
			r.NoError(r.ended())
			r.True(bytes.Equal(r.app.state, r.app.restored), size)
		}
		r.Equal(1, r.keys(keyChunk))
	})
}

type countingStore struct {
	store.Store
	batches map[store.Durability]int
}

func (s countingStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	s.batches[d]++
	return s.Store.Apply(ctx, b, d)
}

// Only the two votes are synced, and received messages need no batches of their own.
func TestWritesOfAHeight(t *testing.T) {
	withRig(t, func(r *rig) {
		counted := countingStore{store.NewMemory(), map[store.Durability]int{}}
		r.config.Store = counted
		var err error
		r.replica, err = Protocol().New(r.config)
		r.NoError(err)
		r.NoError(r.machine.Start(r.ctx, r.replica.Run))
		r.sleep(time.Millisecond)
		clear(counted.batches)
		block := rigBlock(1)
		r.receive(slices.Concat(rigMessages(Proposal, 1, 0, block, 0), rigMessages(Prevote, 1, 0, block, 0, 1, 2), rigMessages(Precommit, 1, 0, block, 0, 1, 2))...)
		r.Equal(1, r.height())
		r.Equal(map[store.Durability]int{store.Durable: 2, store.Visible: 1, store.Queued: 4}, counted.batches)
	})
}
