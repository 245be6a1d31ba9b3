package campaign_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// toy agrees by sharing one log in memory. It is correct unless it is given a bug.
type toy struct {
	*campaign.Cluster
	bug  string
	log  [][]byte
	done []int // by node, the entries applied
}

func protocol(bug string) campaign.Protocol {
	return campaign.Protocol{
		Sizes: []int{3, 5}, Tolerates: func(n int) int { return (n - 1) / 2 },
		Faults: campaign.AllFaults, Timeout: time.Second, Bound: 20 * time.Second,
		New: func(_ context.Context, c *campaign.Cluster) campaign.System {
			s := &toy{Cluster: c, bug: bug, done: make([]int, c.Nodes())}
			return campaign.System{
				Run: s.run, Submit: s.submit, Reconfigure: s.reconfigure, MemoryBytes: 10_000,
				Budget: func(u campaign.Usage) int { return c.Nodes() * u.DecidedBytes },
			}
		},
	}
}

func (s *toy) submit(_ context.Context, _ int, t []byte) error {
	switch {
	case campaign.Number(t) != 2:
		s.log = append(s.log, t)
	case s.bug != "drops a transaction":
		s.Rejected(t)
	}
	return nil
}

func (s *toy) reconfigure(context.Context, campaign.Set) error {
	if s.bug == "never reconfigures" {
		return errors.New("busy")
	}
	return nil
}

func (s *toy) run(ctx context.Context, in campaign.Incarnation) error {
	if in.Edit != nil {
		if s.bug == "exits" {
			return errors.New("bad option")
		}
		return campaign.ErrEditRefused
	}
	cache := map[int][]byte{}
	s.Track(in.Node, &struct{ cache *stm.Var[map[int][]byte] }{stm.NewVar(cache)})
	for i := in.Node; ; {
		var b store.Batch
		b.Put([]byte("key"), nil)
		ticket, err := in.Store.Apply(ctx, &b, store.Durable)
		if err != nil {
			return err
		}
		if err := errors.Join(ticket.Wait(ctx), env.Sleep(ctx, time.Second/2)); err != nil {
			return err
		}
		end := len(s.log)
		if s.bug == "needs node 1" && i != 1 {
			end = s.done[1]
		} else if s.bug == "leaves node 1 behind" && i == 1 {
			end = 0
		}
		for s.Reached(i, uint64(s.done[i])); s.done[i] < end; s.done[i]++ {
			s.apply(i, cache)
		}
	}
}

func (s *toy) apply(node int, cache map[int][]byte) {
	at := s.done[node]
	t, value := s.log[at], s.log[at]
	switch s.bug {
	case "forks":
		value = append([]byte{byte(node)}, t...)
	case "sends twice":
		defer s.Sent(len(t))
	case "bans":
		s.Banned(node, 1, errors.New("slow"))
	case "leaks":
		cache[at] = t
	}
	s.Decided(node, uint64(at+1), value, t)
	if !s.Byzantine(node) {
		s.Sent(len(t))
	}
}

func TestCorrectSystemPassesUnderEveryFault(t *testing.T) {
	faults, err := scenario.Seeds(long.Seeds(60, 2000), protocol("").Run)
	require.NoError(t, err)
	require.Len(t, faults, campaign.Set(campaign.AllFaults).Len())
	for name, count := range faults {
		require.Positive(t, count, name)
	}
}

func TestEveryOracleCanFail(t *testing.T) {
	for bug, want := range map[string]error{
		"forks":                campaign.ErrDisagreement,
		"leaves node 1 behind": campaign.ErrNoProgress,
		"never reconfigures":   campaign.ErrNoProgress,
		"drops a transaction":  campaign.ErrUnresolved,
		"sends twice":          campaign.ErrTraffic,
		"bans":                 campaign.ErrBanned,
		"exits":                campaign.ErrExited,
		"leaks":                campaign.ErrMemory,
	} {
		_, err := scenario.Seeds(long.Seeds(60, 60), protocol(bug).Run)
		require.ErrorIs(t, err, want, bug)
	}
}

// Progress is required while the nodes outside the quorum are still faulty.
func TestFaultsOutsideTheQuorumLast(t *testing.T) {
	p := protocol("needs node 1")
	p.Faults = 0
	require.NoError(t, p.Run(0).Err)
	for _, p.Always = range []campaign.Faults{campaign.Crashes, campaign.Pauses, campaign.DiskStalls, campaign.Losses} {
		_, err := scenario.Seeds(long.Seeds(60, 60), p.Run)
		require.ErrorIs(t, err, campaign.ErrNoProgress, p.Always)
	}
}
