package hosted_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
)

const electionHeight = 3

// electing changes the validators at electionHeight, unless it elects none.
type electing struct {
	paddedLedger
	elected []int
}

func (l electing) EpochAt(s paddedState, slot chain.Slot) (ledger.Epoch, bool) {
	e, _ := l.paddedLedger.EpochAt(s, slot)
	if s.Height >= electionHeight && l.elected != nil {
		e.Number = 1
		e.Validators = slices.DeleteFunc(e.Validators, func(v ledger.Validator) bool {
			return !slices.ContainsFunc(l.elected, func(i int) bool { return key(i).Public() == v.Key })
		})
	}
	return e, true
}

// elect gives the faulty nodes a ledger that elects the wrong validators.
func (c *paddedCluster) elect(right, wrong []int, faulty ...int) {
	c.BeforeStart = func(i int, cfg *node.Config[paddedState, []byte]) {
		l := electing{cfg.Ledger.(paddedLedger), right}
		if slices.Contains(faulty, i) {
			l.elected = wrong
		}
		cfg.Ledger = l
	}
}

func TestDAGNodeWithOtherValidatorsStops(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	for name, test := range map[string]struct {
		right, wrong []int
		connected    bool
	}{
		"misses a change":  {right: []int{1, 2, 3}},
		"invents a change": {wrong: []int{0, 1, 2}},
		"computes another": {right: []int{1, 2, 3}, wrong: []int{0, 1, 2}},
		"has no sentry":    {right: []int{1, 2, 3}, wrong: []int{0, 1, 2}, connected: true},
	} {
		t.Run(name, func(t *testing.T) {
			forDAGs(t, paddedPlan{slot: 200 * time.Millisecond}, func(_ *testing.T, c *paddedCluster) {
				c.elect(test.right, test.wrong, 0)
				sentry := len(c.At)
				c.Add()
				c.Topology(func(from, to int) bool { return test.connected || min(from, to) > 0 || max(from, to) == sentry })
				c.Start(c.All()...)
				c.Reach(electionHeight+2, 1)
				c.ErrorIs(c.Ended(0), host.ErrDiverged)
				c.Reach(c.Height(1)+1, c.Except(0)...)
				c.Unblamed(c.Except(0)...)
			})
		})
	}
}

// Two of five validators prove a wrong block before the others have a proof of theirs.
func TestDAGMajorityOutlastsAFaultyThird(t *testing.T) {
	long.SkipUnlessWide(t)
	forDAGs(t, paddedPlan{members: 5}, func(_ *testing.T, c *paddedCluster) {
		c.elect([]int{2, 3, 4}, nil, 0, 1)
		elect := c.BeforeStart
		c.BeforeStart = func(i int, cfg *node.Config[paddedState, []byte]) {
			elect(i, cfg)
			session := attestationSession(cfg.Engine)
			if i >= 2 {
				serve := session.Serve
				session.Serve = func(ctx context.Context, conn p2p.Conn) error {
					if err := env.Sleep(ctx, 6*time.Second); err != nil {
						return err
					}
					return serve(ctx, conn)
				}
			}
		}
		c.Start(c.All()...)
		c.At[0].MayFail, c.At[1].MayFail = true, true
		c.Reach(electionHeight+15, 2, 3, 4)
	})
}

// A round trip of the full node takes two blocks, each of which changes the validators.
func TestDistantDAGNodeGainsOnFrequentChanges(t *testing.T) {
	long.SkipUnlessWide(t)
	const slot = 100 * time.Millisecond
	forDAGs(t, paddedPlan{slot: slot, latency: time.Millisecond, far: slot, moving: true}, func(_ *testing.T, c *paddedCluster) {
		c.Start(c.All()...)
		c.Reach(5, 0)
		distant := len(c.At)
		c.Add()
		c.Start(distant)
		c.Reach(30, 0)
		c.Greater(c.Height(distant)+6, c.Height(0))
	})
}
