package mysticeti

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/dagtest"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func status(ctx context.Context, t *testing.T, n *assure.Network, node int) host.Status {
	s, err := stm.Query(ctx, func(tx *stm.Tx) host.Status { return n.Replica(tx, node).Status(tx) })
	require.NoError(t, err)
	return s
}

// meter is an application with batches of one size, which counts the bytes that are ordered.
type meter struct {
	consensus.App
	batch, ordered int
	state          []byte
}

func (m *meter) Prepare(context.Context, uint64, int) ([]byte, error) {
	return make([]byte, m.batch), nil
}

func (m *meter) Merge(_ context.Context, batches [][]byte) ([]byte, error) {
	for _, b := range batches {
		m.ordered += len(b)
	}
	return fmt.Append(nil, m.ordered), nil
}

func (m *meter) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	_, err := m.App.Apply(ctx, d)
	return consensus.Outcome{State: m.state}, err
}

// Each byte must reach n-1 members, so n uplinks allow n/(n-1) times the rate of one.
func TestPayloadUsesTheUplinks(t *testing.T) {
	members := long.N(4, 16)
	for _, c := range []struct{ batch, uplink int }{{15 << 10, 1_250_000}, {64 << 10, 1_250_000}, {256 << 10, 12_500_000}}[:long.N(1, 3)] {
		meters := map[int]*meter{}
		cluster := assure.Cluster{Protocol: family(shape(defaultLeaders)), Members: members, Configure: func(node int, config *host.Config) {
			meters[node] = &meter{App: config.App, batch: c.batch}
			config.App, config.SnapshotEvery, config.Keep = meters[node], 4, 4
		}}
		dagtest.Simulate(t, cluster, func(ctx context.Context, n *assure.Network) {
			require.NoError(t, n.Throttle(ctx, c.uplink))
			require.NoError(t, n.Reach(ctx, 4, 0))
			began, before := env.Now(ctx), meters[0].ordered
			require.NoError(t, n.Reach(ctx, 20, 0))
			rate := float64(meters[0].ordered-before) / env.Since(ctx, began).Seconds()
			share := rate * float64(members-1) / float64(members*c.uplink)
			t.Logf("%d members, %+v: %.0f%% of what the links allow", members, c, 100*share)
			if share < 0.7 {
				t.Error("want at least 70%")
			}
		})
	}
}

func TestDivergedMemberStops(t *testing.T) {
	cluster := assure.Cluster{Protocol: family(shape(defaultLeaders)), Members: 4, Configure: func(node int, c *host.Config) {
		c.App = &meter{App: c.App, state: fmt.Append(nil, node == 2)}
	}}
	err := sim.Run(1, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error { return n.Reach(ctx, 6) })
	}).Err
	require.ErrorIs(t, err, host.ErrDiverged)
	require.ErrorContains(t, err, "node 2")
}

func TestCrashedLeaderCostsOneTimeoutAndCatchesUp(t *testing.T) {
	dagtest.Simulate(t, assure.Cluster{Protocol: family(shape(defaultLeaders)), Members: 4}, func(ctx context.Context, n *assure.Network) {
		require.NoError(t, n.Reach(ctx, 3))
		require.NoError(t, n.Stop(ctx, 3))
		began := env.Now(ctx)
		require.NoError(t, n.Reach(ctx, 30, 0))
		require.Less(t, env.Since(ctx, began), 3*time.Second, "at most one timeout for each of its two ranks")
		require.NoError(t, n.Stop(ctx))
		require.NoError(t, n.Start(ctx, 1, 2, 3))
		require.NoError(t, n.Reach(ctx, 36, 1, 2, 3))
		require.Less(t, status(ctx, t, n, 3).Stats.Signed, uint64(30), "it jumps over the decided rounds")
	})
}

// signer is an application whose batches hold the number of their builder.
type signer struct {
	consensus.App
	self byte
}

func (s signer) Prepare(context.Context, uint64, int) ([]byte, error) { return []byte{s.self}, nil }

func (s signer) MergeByAuthor(_ context.Context, batches [][]byte, authors []int) ([]byte, error) {
	for i, b := range batches {
		if int(b[0]) != authors[i] {
			return nil, fmt.Errorf("batches %v have the authors %v", batches, authors)
		}
	}
	return slices.Concat(batches...), nil
}

func TestMergerLearnsTheAuthors(t *testing.T) {
	cluster := assure.Cluster{Protocol: family(shape(defaultLeaders)), Members: 4, Configure: func(node int, c *host.Config) { c.App = signer{c.App, byte(node)} }}
	dagtest.Simulate(t, cluster, func(ctx context.Context, n *assure.Network) { require.NoError(t, n.Reach(ctx, 2)) })
}

func TestDelays(t *testing.T) {
	want := dagtest.Delays{BetweenProposals: []float64{1}, Decisions: [][]float64{{4, 4, 3, 3}}}
	require.Equal(t, want, dagtest.MeasureDelays(t, family(shape(defaultLeaders))), "the batches of two others, then those of the two leaders")
}

// withByzantine runs a test with three correct members and the key of member 3.
func withByzantine(t *testing.T, test func(context.Context, *dagtest.Adversary)) {
	dagtest.WithAdversary(t, assure.Cluster{Protocol: family(shape(defaultLeaders)), Members: 4}, []int{3}, disputePools(), test)
}

// verticesOf returns how many of an author's vertices member 0 shows, and how many of them are ordered.
func verticesOf(ctx context.Context, t *testing.T, b *dagtest.Adversary, author int) (known, ordered int) {
	for _, v := range status(ctx, t, b.Network, 0).DAG {
		if v.Member == author {
			known, ordered = known+1, ordered+int(min(v.Height, 1))
		}
	}
	return known, ordered
}

// A batch with another token could have been ordered already, and then nobody would have it for a
// second decision. One with another author would use up that member's share of a block.
func TestBatchOfAnotherBlockIsRefused(t *testing.T) {
	for envelope, want := range map[[2]int]int{{3, 3}: 1, {2, 3}: 0, {3, 2}: 0} {
		withByzantine(t, func(ctx context.Context, b *dagtest.Adversary) {
			body := b.Format.EncodeBody(wire.Body{Token: uint64(envelope[0])<<48 | 1, Author: envelope[1]})
			b.SendHeader(ctx, 0, dag.Signed{Author: 3, Slot: 1, Value: dag.NewHeader(chain.HashOf(body), len(body), nil)}, body)
			require.NoError(t, b.Reach(ctx, 4, 0))
			known, ordered := verticesOf(ctx, t, b, 3)
			require.Equal(t, []int{1, want}, []int{known, ordered}, "token and author of %v", envelope)
		})
	}
}

func TestUnknownBlocksAreForgotten(t *testing.T) {
	withByzantine(t, func(ctx context.Context, b *dagtest.Adversary) {
		var held []int
		for round := uint64(2); round < 60; round++ {
			for i := range byte(4) {
				unknown := chain.Hash{byte(round), i}
				parents := []dag.Ref{{Round: round - 1}, {Round: round - 1, Author: 1}, {Round: round - 1, Author: 2}}
				b.Send(ctx, 0, wire.Fact{Author: 3, Slot: round, Value: dag.NewHeader(unknown, 1, parents)})
				b.Send(ctx, 0, wire.Fact{Author: 3, Pool: 1, Slot: dag.CommitVote{Round: round, Digest: unknown}, Value: struct{}{}})
			}
			require.NoError(t, b.Reach(ctx, round, 0))
			count, err := stm.Query(ctx, func(tx *stm.Tx) int {
				r := b.Replica(tx, 0)
				return len(r.Current(tx)) + len(r.Missing(tx)) + r.Status(tx).Stats.Bodies + len(r.Status(tx).DAG)
			})
			require.NoError(t, err)
			held = append(held, count)
		}
		require.LessOrEqual(t, slices.Min(held[50:]), slices.Max(held[20:30]), "%v", held)
	})
}

func TestForgedDecisions(t *testing.T) {
	withByzantine(t, func(ctx context.Context, b *dagtest.Adversary) {
		require.NoError(t, b.Reach(ctx, 2, 0))
		r, err := stm.Query(ctx, func(tx *stm.Tx) *host.Replica { return b.Replica(tx, 0) })
		require.NoError(t, err)
		raw, err := r.Decision(ctx, 2)
		require.NoError(t, err)
		verifier, err := host.NewVerifier(family(shape(defaultLeaders)), chain.Hash{}, b.Configs[0].Verify)
		require.NoError(t, err)
		for name, forge := range map[string]func(*wire.Decision){
			"":              func(*wire.Decision) {},
			"other height":  func(d *wire.Decision) { d.Height++ },
			"other order":   func(d *wire.Decision) { slices.Reverse(d.Bodies) },
			"a batch fewer": func(d *wire.Decision) { d.Bodies = d.Bodies[1:] },
			"a vote fewer":  func(d *wire.Decision) { d.Facts = d.Facts[1:] },
			"other horizon": func(d *wire.Decision) { d.Proof[20]++ },
		} {
			d, err := b.Format.DecodeDecision(slices.Clone(raw))
			require.NoError(t, err)
			forge(&d)
			_, err = verifier.Decision(host.Validators{First: 1, Members: dagtest.Epoch(t, 4, 4).Members}, b.Format.EncodeDecision(d))
			require.Equal(t, name == "", err == nil, "%s: %v", name, err)
		}
	})
}
