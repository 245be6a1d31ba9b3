package snowman

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func simulate(t *testing.T, c assure.Cluster, test func(context.Context, *assure.Network) error) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { return c.Run(ctx, test) }).Err)
}

// A block is accepted after 1 + 2β/c delays with c concurrent polls. Its certificate takes one more.
func TestMessageDelays(t *testing.T) {
	const latency, height = 10 * time.Millisecond, 3
	for concurrent, delays := range map[int]time.Duration{1: 41, 4: 11} {
		p := Defaults()
		p.ConcurrentPolls, p.Pipeline = concurrent, 1
		var built time.Time
		took := map[string][]time.Duration{}
		simulate(t, assure.Cluster{Protocol: family(p), Members: 4, Latency: latency, Configure: func(node int, c *host.Config) {
			c.Events = func(ctx context.Context, e host.Event) {
				if e.Height == height && e.Kind == host.EventBuilt {
					built = env.Now(ctx)
				} else if e.Height == height && (e.Kind == host.EventDecided || e.Kind == host.EventFact && e.Member == assure.ID(node)) {
					took[e.Step] = append(took[e.Step], env.Since(ctx, built))
				}
			}
		}}, func(ctx context.Context, n *assure.Network) error { return n.Reach(ctx, height) })
		require.Equal(t, delays*latency, took["acceptance"][2], "by a quorum")
		require.Equal(t, (delays+1)*latency, took[""][3], "applied by all")
	}
}

// noisy makes member 0 also send member 1 queries that name so many new unknown blocks.
func noisy(p Parameters, every time.Duration, blocks int) host.Family[*state] {
	f, correct := family(p), family(p).Table
	f.Table = func(e host.Epoch) rule.Table[*state] {
		var timer *rule.Timer
		table := correct(e)
		declare := table.New
		table.New = func(space *rule.Space) *state { timer = space.Timer("noise"); return declare(space) }
		table.Rules = append(table.Rules, rule.Upon("Noise",
			func(tx *rule.Tx, _ *state) bool {
				return tx.Given("due", e.Self == 0 && (!timer.Armed(tx) || timer.Expired(tx)))
			},
			func(tx *rule.Tx, s *state) {
				unknown := chain.HashOf(fmt.Append(nil, s.newToken(tx)))
				tx.Send(1, query{Height: s.applied.Get(tx) + 1, Chain: slices.Repeat([]chain.Hash{unknown}, blocks)})
				timer.Arm(tx, every)
			}))
		return table
	}
	return f
}

func TestABusyPeerIsThrottled(t *testing.T) {
	const seconds, blocks, limit = 4, 400, 64 << 10
	run := func(bytesPerSecond int) (noiseBytes, others int) {
		p := Defaults()
		p.BytesPerSecond = bytesPerSecond
		simulate(t, assure.Cluster{Protocol: noisy(p, 20*time.Millisecond, blocks), Members: 7, Latency: 150 * time.Millisecond, Configure: func(node int, c *host.Config) {
			c.Trace = func(_ context.Context, f rule.Fired) {
				if q, ok := f.Message.(query); ok && q.Batch == 0 {
					noiseBytes += blocks * len(chain.Hash{})
				} else if ok && node == 1 {
					others++
				}
			}
		}}, func(ctx context.Context, _ *assure.Network) error { return env.Sleep(ctx, seconds*time.Second) })
		return noiseBytes, others
	}
	free, usual := run(1 << 30)
	throttled, others := run(limit)
	require.Greater(t, free, 5*seconds*limit)
	require.Less(t, throttled, (seconds+2)*limit)
	require.Greater(t, others, usual*3/4, "five of its six peers are served as before")
}

// Both phases have votes for unknown blocks. In the outage, queries fill the stopped member's outbox.
func TestMemory(t *testing.T) {
	check := assure.MemoryCheck{Heights: long.N(64, 100_000), Outage: long.N(32, 20_000)}
	usage, err := assure.Cluster{Protocol: noisy(Defaults(), 100*time.Millisecond, 4), Members: 3}.CheckMemory(check)
	t.Log(usage)
	require.NoError(t, err)
}

func TestStakeCountsAndALateMemberBootstraps(t *testing.T) {
	weights := func(_ int, c *host.Config) {
		c.Members[0].Weight, c.Members[1].Weight = 2e9, 1e9
		c.Members[2].Weight = 2e8
	}
	simulate(t, assure.Cluster{Protocol: Protocol(), Members: 3, Spares: 1, Configure: weights}, func(ctx context.Context, n *assure.Network) error {
		require.NoError(t, errors.Join(n.Stop(ctx, 2), n.Reach(ctx, 40, 0, 1, 3), n.Start(ctx), n.Reach(ctx, 60), n.Stop(ctx, 1)))
		late, err := stm.Query(ctx, func(tx *stm.Tx) host.Status { return n.Replica(tx, 2).Status(tx) })
		require.GreaterOrEqual(t, late.Stats.Learned, uint64(40))
		require.ErrorIs(t, n.Reach(ctx, late.Height+depthMax, 0), assure.ErrNoProgress)
		return err
	})
}

func TestParametersForSmallNetworksTolerateOneOfFourDown(t *testing.T) {
	p := Defaults()
	p.K, p.AlphaPreference, p.AlphaConfidence = 90, 46, 60
	risk, err := p.Risk(7, 1, 50)
	require.NoError(t, err)
	require.InDelta(t, 0.44, risk, 0.01)
	simulate(t, assure.Cluster{Protocol: family(p), Members: 4}, func(ctx context.Context, n *assure.Network) error {
		return errors.Join(n.Reach(ctx, 2), n.Stop(ctx, 3), n.Reach(ctx, 12, 0, 1, 2))
	})
}

func TestCertificateNeedsTwoThirds(t *testing.T) {
	var config host.Config
	simulate(t, assure.Cluster{Protocol: Protocol(), Members: 2, Configure: func(_ int, c *host.Config) { config = *c }}, func(ctx context.Context, n *assure.Network) error {
		require.NoError(t, n.Reach(ctx, 1))
		replica, err := stm.Query(ctx, func(tx *stm.Tx) *host.Replica { return n.Replica(tx, 0) })
		require.NoError(t, err)
		decision, err := replica.Decision(ctx, 1)
		require.NoError(t, err)
		verifier, err := host.NewVerifier(Protocol(), config.Cluster, config.Verify)
		require.NoError(t, err)
		for absent, want := range []error{nil, consensus.ErrCertificate} {
			set, err := consensus.NewSet(append(config.Members, consensus.Member{ID: assure.ID(2), Weight: 1})[:2+absent]...)
			require.NoError(t, err)
			_, err = verifier.Decision(host.Validators{First: 1, Members: set}, decision)
			require.ErrorIs(t, err, want)
		}
		return nil
	})
}
