package algorand

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// crowd is 200 real replicas of unequal stake. Each hears the facts of the others from their authors,
// every 50 ms, unless a partition holds them up.
type crowd struct {
	replicas []*host.Replica
	cursors  []uint64
	heldUp   [][][]byte // by receiver
	split    bool
	decided  map[uint64]chain.Hash
	speakers map[string]int // by round, period and step
}

const crowdSize = 200

func (c *crowd) start(ctx context.Context, t *testing.T, scope *registry.Scope) {
	params := small()
	if !long.On() {
		params.Soft, params.Cert = Committee{12, 7}, Committee{12, 7}
	}
	family, err := params.Protocol()
	require.NoError(t, err)
	require.Regexp(t, "^algorand-[0-9a-f]{8}$", family.Name)
	var weights []consensus.Weight
	for i := range crowdSize {
		weights = append(weights, consensus.Weight(1+i%7)*1e9)
	}
	e := ruletest.Epoch(0, weights...)
	for i := range crowdSize {
		e.Self, e.Keys = rule.Peer(i), assure.Keys(i)
		config := ruletest.Config(e)
		config.Blame = func(_ context.Context, _ string, err error) { t.Error(err) }
		config.Events = func(_ context.Context, x host.Event) {
			if x.Kind == host.EventFact && x.Member == config.Self {
				c.speakers[fmt.Sprint(x.Height, x.Round, " ", x.Step)]++
			} else if x.Kind == host.EventDecided {
				c.decided[x.Height] = cmp.Or(c.decided[x.Height], x.Body)
				require.Equal(t, c.decided[x.Height], x.Body)
			}
		}
		r, err := family.New(config)
		require.NoError(t, err)
		c.replicas = append(c.replicas, r)
		require.NoError(t, scope.Daemon(ctx, "replica", func(ctx context.Context, ready func()) error { ready(); return r.Run(ctx) }))
	}
}

func read[T any](ctx context.Context, t *testing.T, f func(*stm.Tx) T) T {
	result, err := stm.Query(ctx, f)
	require.NoError(t, err)
	return result
}

// exchange delivers facts and bodies, and returns the lowest height.
func (c *crowd) exchange(ctx context.Context, t *testing.T, bodies map[chain.Hash][]byte) uint64 {
	require.NoError(t, env.Sleep(ctx, 50*time.Millisecond))
	var sides [2][][]byte
	for i, r := range c.replicas {
		self := assure.ID(i)
		for _, f := range read(ctx, t, func(tx *stm.Tx) []host.Signed { fresh, _ := r.Feed(tx, c.cursors[i]); return fresh }) {
			if f.Origin != self || f.Repeat {
				continue
			}
			sides[i%2] = append(sides[i%2], f.Raw)
			if len(f.Bodies) > 0 && bodies[f.Bodies[0]] == nil {
				bodies[f.Bodies[0]] = read(ctx, t, func(tx *stm.Tx) []byte { body, _ := r.Body(tx, f.Bodies[0]); return body })
			}
		}
		c.cursors[i] = read(ctx, t, func(tx *stm.Tx) uint64 { _, end := r.Feed(tx, c.cursors[i]); return end })
	}
	lowest := uint64(math.MaxUint64)
	for i, r := range c.replicas {
		due := sides[i%2]
		c.heldUp[i] = append(c.heldUp[i], sides[1-i%2]...)
		if !c.split {
			due, c.heldUp[i] = append(c.heldUp[i], due...), nil
		}
		for batch := range slices.Chunk(due, 100) {
			require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) (err error) {
				for _, raw := range batch {
					err = cmp.Or(err, r.Receive(tx, "peer", raw))
				}
				return err
			}))
		}
		for _, missing := range read(ctx, t, r.Missing) {
			require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { return r.ReceiveBody(tx, "peer", bodies[missing]) }))
		}
		lowest = min(lowest, read(ctx, t, r.Height))
	}
	return lowest
}

// Under -long the network is also cut in halves, neither of which may decide, and then recovers.
func TestCommitteesOfTwoHundredNodes(t *testing.T) {
	long.SkipUnlessWide(t)
	c := &crowd{cursors: make([]uint64, crowdSize), heldUp: make([][][]byte, crowdSize), decided: map[uint64]chain.Hash{}, speakers: map[string]int{}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			c.start(ctx, t, scope)
			bodies := map[chain.Hash][]byte{}
			reach := func(height uint64) {
				for i := 0; c.exchange(ctx, t, bodies) < height; i++ {
					require.Less(t, i, 400, "height %d is not reached", height)
				}
			}
			reach(1)
			if long.On() {
				c.split = true
				for range 100 {
					c.exchange(ctx, t, bodies)
				}
				require.Len(t, c.decided, 1)
				c.split = false
				reach(5)
				require.Positive(t, c.speakers["2 1 cert"])
			}
			return nil
		})
	}).Err)
	t.Log(c.speakers)
	require.Positive(t, c.speakers["1 0 cert"])
	for at, speakers := range c.speakers {
		require.Less(t, speakers, crowdSize/2, at)
	}
}

func scaleWeights(_ int, c *host.Config) {
	c.Members = slices.Clone(c.Members)
	for i := range c.Members {
		c.Members[i].Weight = 1e6
	}
}

// The specification's committees with the real VRF, across a restart, and for a light client.
func TestSampledWithRealKeys(t *testing.T) {
	var config host.Config
	var decision []byte
	cluster := assure.Cluster{Protocol: Protocol(), Members: 3, Configure: func(node int, c *host.Config) {
		scaleWeights(node, c)
		c.Keys, c.Versions.Ceiling = ruletest.RealKeys(node, 3), new(uint32)
		config = *c
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) (err error) {
			require.NoError(t, errors.Join(n.Reach(ctx, 2), n.Stop(ctx), n.Start(ctx), n.Reach(ctx, 3)))
			decision, err = read(ctx, t, func(tx *stm.Tx) *host.Replica { return n.Replica(tx, 0) }).Decision(ctx, 3)
			return err
		})
	}).Err)
	by := host.Validators{First: 1, Members: ruletest.Epoch(0, 1e6, 1e6, 1e6).Members}
	verifier, err := host.NewVerifier(Protocol(), config.Cluster, config.Verify)
	require.NoError(t, err)
	for keys, want := range map[host.Keys]error{nil: host.ErrConfig, assure.Keys(0): consensus.ErrCertificate, config.Keys: nil} {
		_, err = verifier.WithKeys(keys).Decision(by, decision)
		require.ErrorIs(t, err, want)
	}
}

// The harness counts members, so the quorum is given in members: one of seven may fail.
func TestSampledNetworks(t *testing.T) {
	if !long.On() {
		t.Skip("needs -long")
	}
	family := Protocol()
	family.Traits.Quorum = func(n consensus.Weight) consensus.Weight { return n - n/7 }
	version := uint32(0)
	configure := func(node int, c *host.Config) { scaleWeights(node, c); c.Versions.Ceiling = &version }
	run := assure.Suite{Protocol: family, FixedMembers: true, Configure: configure}.Networks()["twins and all"]
	for seed := range long.Seeds(0, 20) {
		version = uint32(seed % 2)
		require.NoError(t, run(seed).Err, "seed %d", seed)
	}
}
