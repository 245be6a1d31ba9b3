package tendermint

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func leastConfig() Config {
	return Config{Verify: func([]consensus.Claim) []int { return nil }, App: nothing{}, Store: store.NewMemory()}
}

func TestDocumentedDefaults(t *testing.T) {
	c := leastConfig()
	require.NoError(t, c.validate())
	pace := consensus.Pacemaker{First: time.Second, Step: time.Second / 2}
	require.Equal(t, []consensus.Pacemaker{pace, pace, pace}, []consensus.Pacemaker{c.Propose, c.Prevote, c.Precommit})
	require.Equal(t, Limits{BlockBytes: 1 << 20, Rounds: 16, Heights: 2, EarlyBytes: 2 << 20}, c.Limits)
	require.Equal(t, []int{1000, 10_000, 3977, 28 << 20}, []int{c.SnapshotEvery, c.Keep, blockBytesMin, blockBytesMax})
}

func TestUnworkableOptionsAreRejected(t *testing.T) {
	for field, change := range map[string]func(*Config){
		"Validators": func(c *Config) { c.Validators = []consensus.Member{{ID: "no weight"}} },
		"BlockBytes": func(c *Config) { c.Sign, c.Limits.BlockBytes = slices.Clone, blockBytesMin-1 },
		"Propose":    func(c *Config) { c.Propose.Max = time.Minute },
		"Prevote":    func(c *Config) { c.Prevote = consensus.Pacemaker{First: time.Second, Step: -1} },
		"Precommit":  func(c *Config) { c.Precommit = consensus.Pacemaker{First: time.Second, Ratio: 0.5} },
	} {
		c := leastConfig()
		change(&c)
		_, err := New(c)
		require.ErrorIs(t, err, ErrConfig)
		require.ErrorContains(t, err, field)
	}
}

func TestExtremeOptionsWork(t *testing.T) {
	for _, pace := range []consensus.Pacemaker{{First: math.MaxInt64}, {Step: time.Second}} {
		withRig(t, func(r *rig) {
			r.config.Propose, r.config.Prevote, r.config.Precommit = pace, pace, pace
			r.config.Limits = Limits{BlockBytes: math.MaxInt, Rounds: math.MaxInt, Heights: math.MaxInt}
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
		r.ErrorIs(r.ended(), ErrConfig)
	})
}

func TestCallsDuringAndAfterRun(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		r.ErrorIs(r.replica.Run(r.ctx), ErrRunning)
		buffer := rigDecision(1, rigBlock(1), 0, 1, 2)
		r.receive(buffer)
		clear(buffer)
		r.ErrorIs(r.machine.Stop(r.ctx, context.Canceled), context.Canceled)

		r.ErrorIs(stm.Do(r.ctx, func(tx *stm.Tx) error { return r.replica.Receive(tx, "peer", nil) }), ErrStopped)
		r.Equal(1, r.height())
		d, err := r.replica.LoadDecision(r.ctx, 1)
		r.NoError(err)
		r.Equal(rigBlock(1), d.Block)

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
		_, err := r.replica.LoadDecision(r.ctx, 1)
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
		_, err := r.replica.LoadDecision(r.ctx, 2)
		r.ErrorIs(err, store.ErrFailed)
		r.sleep(time.Millisecond)
		r.ErrorIs(r.ended(), store.ErrFailed)
	})
}

func TestDivergedApplicationIsNamed(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		r.receive(rigDecision(1, Block{Height: 1, State: [32]byte{1}}.Bytes(), 0, 1, 2))
		r.ErrorIs(r.ended(), ErrDiverged)
		r.ErrorIs(r.ended(), ErrForked)
	})
}

func TestHigherBlockLimitOfOthersIsNoViolation(t *testing.T) {
	withRig(t, func(r *rig) {
		r.config.Limits.BlockBytes = 5000
		r.start()
		large := Block{Height: 1, Payload: make([]byte, 6000)}.Bytes()
		r.receive(rigMessages(Proposal, 1, 0, large, 0)...)
		r.Empty(r.read(r.replica.Relayed))
		r.receive(rigDecision(1, large, 0, 1, 2))
		r.Equal(1, r.height())
		r.Empty(r.blamed)
	})
}

// During an hour without a quorum, votes are repeated steadily and the block rarely, and nothing
// piles up for a peer that does not read.
func TestRetransmissionIsBounded(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		r.receive(rigMessages(Proposal, 1, 0, rigBlock(1), 0)...)
		r.receive(rigMessages(Prevote, 1, 0, rigBlock(1), 0)...)
		r.sleep(10 * time.Second)
		blocks, cursor := 0, uint64(0)
		for range 300 {
			f := r.replica.relayed.Load(r.ctx)
			r.LessOrEqual(len(r.read(r.replica.Relayed)), 1+copiesMax)
			var news [][]byte
			news, cursor = messagesSince(f, cursor)
			r.NotEmpty(news)
			blocks += len(slices.DeleteFunc(slices.Clone(news), func(raw []byte) bool { return Kind(raw[0]) != Proposal }))
			r.sleep(12 * time.Second)
		}
		r.Equal(8, blocks)
	})
}
