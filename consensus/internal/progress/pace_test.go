package progress

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
)

// Without -long each protocol meets one of the three causes.
func TestSlowLinks(t *testing.T) {
	var first uint64
	each(t, all, func(t *testing.T, p host.Protocol) {
		for seed := range long.Seeds(1, 30) {
			assert.NoError(t, assure.Suite{Protocol: p}.SlowLinks(first+seed).Err, "seed %d", first+seed)
		}
		first++
	})
}

func TestAlgorandWaitsForProposersThatBeginLate(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, seed := range []uint64{11, 14, 17} { // these draw a slow application
		var failed []uint64
		suite := assure.Suite{Protocol: algorand.Protocol(), Configure: func(_ int, c *host.Config) {
			c.Events = func(_ context.Context, e host.Event) {
				if e.Kind == host.EventDecided && e.Height > 3 && e.Round > 0 {
					failed = append(failed, e.Height)
				}
			}
		}}
		require.NoError(t, suite.SlowLinks(seed).Err)
		require.Empty(t, failed, "seed %d: heights whose first period failed", seed)
	}
}

func TestAlgorandLosesOnePeriodToASlowInvalidProposal(t *testing.T) {
	const spoiled = 6
	var rounds [4]host.Event
	var decidedIn uint64
	c := &cluster{prepare: func(node int) (time.Duration, bool) {
		return 3 * time.Second, rounds[node].Height == spoiled && rounds[node].Round == 0
	}}
	c.configure = func(node int, config *host.Config) {
		config.Events = func(_ context.Context, e host.Event) {
			if e.Kind == host.EventRound {
				rounds[node] = e
			} else if e.Kind == host.EventDecided && e.Height == spoiled {
				decidedIn = max(decidedIn, e.Round)
			}
		}
	}
	c.run(t, algorand.Protocol(), func() error { return c.Reach(c.ctx, spoiled) })
	require.Equal(t, uint64(1), decidedIn)
}

// withEpoch returns Tendermint, whose table gets the result of edit.
func withEpoch(edit func(host.Epoch) host.Epoch) host.Family[*tendermint.Machine] {
	p := tendermint.Protocol()
	table := p.Table
	p.Table = func(e host.Epoch) rule.Table[*tendermint.Machine] { return table(edit(e)) }
	return p
}

func unmeasured(e host.Epoch) host.Epoch {
	return host.Epoch{First: e.First, Members: e.Members, Self: e.Self, Pace: e.Pace, Window: e.Window, Applied: e.Applied, Rotation: e.Rotation}
}

func TestSlowLinksObjectsToFixedTimeouts(t *testing.T) {
	long.SkipUnlessWide(t)
	require.ErrorIs(t, assure.Suite{Protocol: withEpoch(unmeasured)}.SlowLinks(0).Err, assure.ErrSlow)
}

func shifting(applied uint64) []consensus.Weight {
	return []consensus.Weight{100, 100, 100, 100 + consensus.Weight(applied%2)}
}

func TestEmptyBlocksDoNotCrowdOutSlowOnes(t *testing.T) {
	each(t, "tendermint jolteon smartbft algorand icc snowman", func(t *testing.T, p host.Protocol) {
		c := &cluster{prepare: func(node int) (time.Duration, bool) { return time.Duration(min(3-node, 1)) * 3 * time.Second, false }}
		c.run(t, p, func() error { return c.Reach(c.ctx, 20) })
		require.Less(t, c.made[3], 14, "blocks by maker: %v", c.made)
	})
}

// The quorum needs one member that has measured no delay, and two that have.
func TestMembersWithDifferentTimeoutsDecide(t *testing.T) {
	each(t, withVotes, func(t *testing.T, p host.Protocol) {
		c := &cluster{prepare: func(node int) (time.Duration, bool) { return time.Duration(min(node, 1)) * 3 * time.Second, false }}
		c.run(t, p, func() error { return errors.Join(c.Stop(c.ctx, 3), c.Reach(c.ctx, 6, 0, 1, 2)) })
	})
}

func TestTimeoutFollowsOnlyAThirdOfTheWeightAndFallsAgain(t *testing.T) {
	var epoch host.Epoch
	p := withEpoch(func(e host.Epoch) host.Epoch {
		if e.Self == 0 {
			epoch = e
		}
		return e
	})
	slowFrom := 3
	c := &cluster{weights: shifting, validate: func(node, maker int, _ bool) (time.Duration, error) {
		if maker >= slowFrom && node != maker {
			return 900 * time.Millisecond, nil
		}
		return 0, nil
	}}
	c.run(t, p, func() (err error) {
		for _, slowFrom = range []int{3, 2, 4} {
			err = errors.Join(err, c.Reach(c.ctx, c.height()+12))
			assert.Equal(t, slowFrom == 2, epoch.Timeout(0) > time.Second, "%d slow makers give %v", 4-slowFrom, epoch.Timeout(0))
		}
		return err
	})
}

// Node 0 is busy with one verdict while the others go through many rounds. Timeouts are fixed.
func TestAbandonedRoundsGiveWay(t *testing.T) {
	for _, abandons := range []bool{true, false} {
		p, verdicts := withEpoch(unmeasured), 0
		p.Traits.AbandonsRounds = abandons
		c := &cluster{validate: func(node, maker int, _ bool) (took time.Duration, _ error) {
			if node == maker {
				return 0, nil
			}
			if node == 0 {
				if verdicts++; verdicts == 1 {
					took = 30 * time.Second
				}
			}
			return took, errBad
		}}
		c.run(t, p, func() error { return env.Sleep(c.ctx, 33*time.Second) })
		require.Equal(t, abandons, verdicts <= 3, "%d verdicts", verdicts)
	}
}

func TestOwnBadPayloadsDoNotHaltAQuorum(t *testing.T) {
	each(t, withVotes, func(t *testing.T, p host.Protocol) {
		badFrom := 4
		c := &cluster{prepare: func(node int) (time.Duration, bool) { return 0, node >= badFrom }}
		c.run(t, p, func() error {
			err := errors.Join(c.Stop(c.ctx, 3), c.Reach(c.ctx, 2, 0))
			badFrom = 1
			err = errors.Join(err, c.Reach(c.ctx, 8, 0))
			badFrom = 0
			err = errors.Join(err, env.Sleep(c.ctx, 10*time.Second))
			badFrom = 4
			return errors.Join(err, c.Reach(c.ctx, c.height()+3, 0, 1, 2))
		})
	})
}

func TestOwnPayloadThatIsPutOffIsNotPreparedAgain(t *testing.T) {
	prepared, judged := 0, 0
	c := &cluster{
		prepare: func(node int) (time.Duration, bool) { prepared += 1 - min(node, 1); return 0, false },
		validate: func(int, int, bool) (time.Duration, error) {
			if judged++; judged < 3 {
				return 0, &host.Later{Wait: 100 * time.Millisecond}
			}
			return 0, nil
		},
	}
	c.run(t, tendermint.Protocol(), func() error { return c.Reach(c.ctx, 1) })
	require.Equal(t, 1, prepared)
	require.Equal(t, [4]int{1}, c.made)
}

// For a minute each member accepts only its own payloads, so all proposals of ICC's first attempts are used up.
func TestChainResumesAfterAllProposalsWereRefused(t *testing.T) {
	each(t, withVotes, func(t *testing.T, p host.Protocol) {
		broken := true
		c := &cluster{
			prepare: func(int) (time.Duration, bool) { return 0, broken },
			validate: func(node, maker int, bad bool) (time.Duration, error) {
				if bad && node != maker {
					return 0, errBad
				}
				return 0, nil
			},
		}
		c.run(t, p, func() error {
			err := env.Sleep(c.ctx, time.Minute)
			broken = false
			return errors.Join(err, c.Stop(c.ctx, 1, 2), c.Start(c.ctx), c.Reach(c.ctx, 3))
		})
	})
}
