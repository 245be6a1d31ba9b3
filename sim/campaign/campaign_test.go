package campaign_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/campaign"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestGossipSurvives(t *testing.T) {
	c := campaign.Campaign{
		Timeout: time.Second, New: newSystem, Sizes: []int{3, 6}, Tolerates: func(nodes int) int { return nodes - 2 },
		Faults: campaign.DefaultFaults | campaign.LostMessages | campaign.SparseTopology,
	}
	simtest.Check(t, c.Run, simtest.Runs(long.N(30, 1000)))
}

func TestForgettingIsFoundAndShrinksToOneCrash(t *testing.T) {
	c := campaign.Campaign{Timeout: time.Second, New: func(ctx context.Context, size int) campaign.System {
		s := newSystem(ctx, size)
		run := s.Run
		s.Run = func(ctx context.Context, n campaign.Node) error { n.Store = store.NewMemory(); return run(ctx, n) }
		return s
	}}
	report := simtest.Finds(t, c.Run, simtest.Replays(30))
	require.Contains(t, report, "has forgotten version")
	require.Regexp(t, `minimal faults and operations \(1 of \d+\):\n.* crash `, report)
}

func TestSilenceIsFound(t *testing.T) {
	c := campaign.Campaign{Timeout: time.Second, New: func(ctx context.Context, size int) campaign.System {
		s := newSystem(ctx, size)
		s.AtRest = nil
		run, request := s.Run, s.Request
		s.Run = func(ctx context.Context, n campaign.Node) error { n.Neighbours = nil; return run(ctx, n) }
		s.Request = func(ctx context.Context, _, number int) { request(ctx, 0, number) }
		return s
	}}
	report := simtest.Finds(t, c.Run, simtest.Replays(5))
	require.Contains(t, report, "lacks version")
	require.NotContains(t, report, "joins submit", "the steps must end at the failure")
}

func TestBadCampaignsAreRefused(t *testing.T) {
	for want, edit := range map[string]func(*campaign.Campaign){
		"Timeout is 0s":     func(c *campaign.Campaign) { c.Timeout = 0 },
		"Sizes has 100":     func(c *campaign.Campaign) { c.Sizes = []int{100} },
		"Tolerates(3) is 3": func(c *campaign.Campaign) { c.Tolerates = func(n int) int { return n } },
		"Losses needs":      func(c *campaign.Campaign) { c.Faults = campaign.Losses },
		"Twins needs":       func(c *campaign.Campaign) { c.Faults = campaign.Twins },
		"System needs Run": func(c *campaign.Campaign) {
			c.New = func(context.Context, int) campaign.System { return campaign.System{} }
		},
	} {
		c := campaign.Campaign{Timeout: time.Second, New: newSystem}
		edit(&c)
		require.ErrorContains(t, sim.Run(1, c.Run).Err, want)
	}
	require.ErrorContains(t, campaign.Campaign{Timeout: time.Second, New: newSystem}.Run(t.Context()), "needs a simulation")
}

func TestSafetyIsCheckedAfterTheLastRepair(t *testing.T) {
	for seed := range uint64(10) {
		starts, broken := 0, error(nil)
		report := sim.Run(seed, campaign.Campaign{Timeout: time.Second, Sizes: []int{1}, Faults: campaign.Crashes, Episodes: 1,
			New: func(context.Context, int) campaign.System {
				return campaign.System{
					Run: func(ctx context.Context, _ campaign.Node) error {
						if starts++; env.Sleep(ctx, time.Second) == nil && starts > 1 {
							broken = errors.New("bad recovery")
						}
						return env.Sleep(ctx, time.Hour)
					},
					Always:     func(*stm.Tx) error { return broken },
					Eventually: func(*stm.Tx, campaign.Repair) error { return nil },
				}
			}}.Run)
		require.Equal(t, starts > 1, report.Err != nil, "seed %d: %v", seed, report.Err)
	}
}

func TestDatagramsAreLostAndDuplicated(t *testing.T) {
	c := campaign.Campaign{Timeout: time.Second, Sizes: []int{2}, Faults: campaign.LossyDatagrams, New: func(context.Context, int) campaign.System {
		return campaign.System{Always: func(*stm.Tx) error { return nil }, Run: func(ctx context.Context, n campaign.Node) (err error) {
			for err == nil {
				err = errors.Join(n.Network.Send(ctx, n.Neighbours[0], nil), env.Sleep(ctx, time.Second/10))
			}
			return err
		}}
	}}
	var lost, duplicated int
	for seed := range uint64(5) {
		report := sim.Run(seed, c.Run)
		require.NoError(t, report.Err)
		lost, duplicated = lost+report.Faults[simnet.LossFault], duplicated+report.Faults[simnet.DuplicateFault]
	}
	require.Positive(t, lost)
	require.Positive(t, duplicated)
}
