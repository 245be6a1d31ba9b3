package tendermint

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func leastConfig() host.Config {
	return host.Config{Verify: func([]consensus.Claim) []int { return nil }, App: nothing{}, Store: store.NewMemory()}
}

func TestUnworkableOptionsAreRejected(t *testing.T) {
	for text, change := range map[string]func(*host.Config){
		"Members":   func(c *host.Config) { c.Members = []consensus.Member{{ID: "no weight"}} },
		"BodyBytes": func(c *host.Config) { c.Sign, c.Limits.BodyBytes = slices.Clone, host.EnvelopeBytes-1 },
		"Max:1m0s":  func(c *host.Config) { c.Pace.Max = time.Minute },
		"Step:-1ns": func(c *host.Config) { c.Pace = consensus.Pacemaker{First: time.Second, Step: -1} },
		"Ratio:0.5": func(c *host.Config) { c.Pace = consensus.Pacemaker{First: time.Second, Ratio: 0.5} },
	} {
		c := leastConfig()
		change(&c)
		_, err := Protocol().New(c)
		require.ErrorIs(t, err, host.ErrConfig)
		require.ErrorContains(t, err, text)
	}
}

func TestExtremeOptionsWork(t *testing.T) {
	for _, pace := range []consensus.Pacemaker{{First: math.MaxInt64}, {Step: time.Second}} {
		withRig(t, func(r *rig) {
			r.config.Pace = pace
			r.config.Limits = host.Limits{BodyBytes: math.MaxInt, Rounds: math.MaxInt, Heights: math.MaxInt}
			r.config.SnapshotEvery, r.config.Keep = math.MaxInt, math.MaxInt
			r.start()
			r.receive(rigMessages(Proposal, 1, 0, rigBlock(1), 0)...)
			r.receive(rigMessages(Precommit, 1, 0, rigBlock(1), 0, 1, 2)...)
			r.Equal(1, r.height())
		})
	}
}

func TestShortSignatureIsNotSent(t *testing.T) {
	withRig(t, func(r *rig) {
		r.config.Sign = slices.Clone
		r.start()
		r.False(r.votes())
		r.ErrorIs(r.ended(), host.ErrConfig)
	})
}

func TestCallsDuringAndAfterRun(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		r.ErrorIs(r.replica.Run(r.ctx), host.ErrRunning)
		r.advance(1)
		r.ErrorIs(r.machine.Stop(r.ctx, context.Canceled), context.Canceled)

		r.ErrorIs(stm.Do(r.ctx, func(tx *stm.Tx) error { return r.replica.Receive(tx, "peer", nil) }), host.ErrStopped)
		r.Equal(1, r.height())
		d, err := r.replica.Decision(r.ctx, 1)
		r.NoError(err)
		r.Equal(rigDecision(1, rigBlock(1), 0, 1, 2), d)

		r.NoError(r.machine.Start(r.ctx, r.replica.Run))
		r.True(r.votes())
	})
}

func TestEveryDecidedHeightCanBeReadWhileTheDiskStalls(t *testing.T) {
	withRig(t, func(r *rig) {
		r.config.Sign = nil
		r.start()
		r.NoError(r.disk.Stall(r.ctx, time.Minute))
		r.advance(3 * recentMax)
		_, err := r.replica.Decision(r.ctx, 1)
		r.NoError(err)
		r.sleep(time.Minute)
		r.Equal(3*recentMax, r.height())
	})
}

func TestFailedStoreEndsAnIdleRun(t *testing.T) {
	withRig(t, func(r *rig) {
		r.config.Sign = nil
		r.start()
		r.NoError(r.disk.Break(r.ctx, errors.New("disk full")))
		r.advance(1)
		_, err := r.replica.Decision(r.ctx, 2)
		r.ErrorIs(err, store.ErrFailed)
		r.sleep(time.Millisecond)
		r.ErrorIs(r.ended(), store.ErrFailed)
	})
}

func TestDivergedApplicationIsNamed(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		r.receive(rigDecision(1, Block{Height: 1, State: [32]byte{1}}.Bytes(), 0, 1, 2))
		r.ErrorIs(r.ended(), host.ErrDiverged)
		r.ErrorIs(r.ended(), host.ErrForked)
	})
}

func TestHigherBlockLimitOfOthersIsNoViolation(t *testing.T) {
	withRig(t, func(r *rig) {
		r.config.Limits.BodyBytes = 5000
		r.start()
		large := Block{Height: 1, Payload: make([]byte, 6000)}.Bytes()
		r.receive(rigMessages(Proposal, 1, 0, large, 0)...)
		r.Empty(r.relayed())
		r.receive(rigDecision(1, large, 0, 1, 2))
		r.Equal(1, r.height())
		r.Empty(r.blamed)
	})
}

// During an hour without a quorum, the proposal and the vote are repeated steadily, and nothing piles
// up for a peer that does not read.
func TestRetransmissionIsBounded(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		received := slices.Concat(rigMessages(Proposal, 1, 0, rigBlock(1), 0), rigMessages(Prevote, 1, 0, rigBlock(1), 0))
		r.receive(received...)
		r.sleep(10 * time.Second)
		var cursor uint64
		for range 300 {
			var news []host.Signed
			from := cursor
			r.NoError(stm.Do(r.ctx, func(tx *stm.Tx) error { news, cursor = r.replica.Feed(tx, from); return nil }))
			for _, raw := range received {
				r.True(slices.ContainsFunc(news, func(f host.Signed) bool { return f.Repeat && bytes.Equal(f.Raw, raw[:headBytes]) }))
			}
			r.LessOrEqual(len(r.own())+len(r.relayed()), feedMax)
			r.sleep(12 * time.Second)
		}
	})
}

// v0.8.0 is the last release that had a tendermint.Replica. One of those wrote this store: it had a
// snapshot at height 4, had decided height 5, and was locked on a block of height 6.
func TestStoreOfAStandaloneReplicaOpens(t *testing.T) {
	withRig(t, func(r *rig) {
		st, err := r.disk.Open(r.ctx)
		r.NoError(err)
		recorded, err := ruletest.ReadStore("testdata/stores/replica.json.gz")
		r.NoError(err)
		r.NoError(loop.Commit(r.ctx, st, recorded))
		r.config.RequireState = true
		r.start()
		r.NoError(r.ended())
		r.Equal("state", string(r.app.restored))
		r.Equal(5, r.height())
		for h := Height(1); h <= 5; h++ {
			d, err := r.replica.Decision(r.ctx, uint64(h))
			r.NoError(err)
			r.Equal(rigDecision(h, rigBlock(h), 0, 1, 2), d)
		}
		block := rigBlock(6)
		r.ElementsMatch(slices.Concat(rigMessages(Prevote, 6, 0, block, rigSelf), rigMessages(Precommit, 6, 0, block, rigSelf)), r.own())

		r.receive(rigMessages(Precommit, 6, 0, block, 0, 1)...)
		r.Equal(6, r.height(), "by its stored block and its own precommit")
		r.True(r.votes())
	})
}
