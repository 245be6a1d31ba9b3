package mysticeti

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/dagtest"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/stm"
)

type (
	claim = rule.Fact[position, chain.Hash]
	echo  = rule.Fact[dag.Ref, struct{}]
)

const echoPool = 3

func disputePools() []wire.Pool {
	return []wire.Pool{dagtest.Pool[position, chain.Hash]("claim"), dagtest.Pool[dag.Ref, struct{}]("echo")}
}

func claimOf(h dag.Signed, by rule.Peer) claim {
	return claim{Author: by, Slot: positionOf(dag.RefOf(h)), Value: dag.RefOf(h).Digest}
}

func hasSent(r *dagtest.Replica, fact any) bool {
	return slices.ContainsFunc(r.Sent, func(m rule.Message) bool { return reflect.DeepEqual(m.Body, fact) })
}

// If a member linked to a rival that few have echoed, the others might never admit it.
func TestOnlyTheFirstBlockIsAcceptedWithoutEchoes(t *testing.T) {
	r, blocks := dagtest.Start(t, family(shape(defaultLeaders)), dagtest.Epoch(t, 4, 0)), dagtest.Parse("dD")
	accepted := func(h dag.Signed) bool { return slices.Contains(r.Fired, "AddBlock "+dag.RefOf(h).String()) }
	first, rival := blocks[0], blocks[1]
	r.Receive(first)
	r.Receive(claimOf(rival, 1))
	require.True(t, accepted(first))
	require.Empty(t, r.Sent, "a claim alone proves no equivocation")

	r.Receive(rival)
	require.True(t, hasSent(r, claimOf(first, 0)) && hasSent(r, echo{Slot: dag.RefOf(first)}) && hasSent(r, echo{Slot: dag.RefOf(rival)}), "%v", r.Sent)
	for by := range rule.Peer(2) {
		require.False(t, accepted(rival))
		r.Receive(echo{Author: 1 + by, Slot: dag.RefOf(rival)})
	}
	require.True(t, accepted(rival))
}

// Until the commit has its certificate, the others may need this member's first block to reach it.
func TestOrderedBlocksAreClaimedUntilTheyAreApplied(t *testing.T) {
	for _, applied := range []bool{false, true} {
		r, blocks := dagtest.Start(t, family(shape(defaultLeaders)), dagtest.Epoch(t, 4, 0)), dagtest.Parse("abcd"+dagtest.Full(5))
		for _, h := range blocks {
			r.Receive(h)
		}
		require.Contains(t, r.Order(), "1d")
		if applied {
			r.Receive(host.Applied{Height: uint64(len(r.Decided))})
		}
		r.Receive(dagtest.Header(1, 'D', nil))
		require.Equal(t, !applied, hasSent(r, claimOf(blocks[3], 0)))
	}
}

// Claims of a third of the weight would move the admission window, and then do so again.
func TestDistantEquivocationIsNotClaimed(t *testing.T) {
	r := dagtest.Start(t, family(shape(defaultLeaders)), dagtest.Epoch(t, 4, 0))
	r.Receive(dagtest.Header(16, 'd', nil))
	r.Receive(dagtest.Header(16, 'D', nil))
	require.Empty(t, r.Sent)
}

func TestEchoesAreBoundedByTheOffenders(t *testing.T) {
	withByzantine(t, func(ctx context.Context, b *dagtest.Adversary) {
		for offenders := range 2 {
			b.SendFirst(ctx, 0, 3, byte(offenders))
			b.Held(ctx, 0, 3, 0)
			for i := range byte(50) {
				b.Send(ctx, 0, wire.Fact{Pool: echoPool, Author: 3, Slot: dag.Ref{Round: 1, Digest: chain.Hash{i}}, Value: struct{}{}})
			}
			require.Len(t, b.Held(ctx, 0, 3, echoPool), 2*4*(offenders+1))
		}
	})
}

// The claims come first, and then all the disputes open in one turn.
func TestEchoesMayExceedATurn(t *testing.T) {
	const members, faulty, firingsMax = 25, 8, 50
	echoes := 0
	count := func(_ context.Context, f rule.Fired) {
		if f.Rule == "Echo" {
			echoes++
		}
	}
	table := family(shape(defaultLeaders)).Table(dagtest.Epoch(t, members, 0))
	m, err := rule.Open(t.Context(), table, rule.Wiring{FiringsMax: firingsMax, Trace: count})
	require.NoError(t, err)
	messages := []any{host.Applied{Restored: true}}
	for i := range rune(faulty) {
		first := dagtest.Header(1, 'b'+i, nil)
		for j := range byte(claimsPerMember * faulty) {
			c := claimOf(first, rule.Peer(1+j/claimsPerMember))
			c.Value = chain.Hash{j}
			messages = append(messages, c)
		}
		messages = append(messages, first, dagtest.Header(1, 'B'+i, nil))
	}
	require.NoError(t, m.Post(t.Context(), rule.Host, messages...))
	for range faulty {
		require.NoError(t, m.Post(t.Context(), rule.Host, "no turn waits"))
		require.NoError(t, m.Turn(t.Context()))
	}
	require.Equal(t, faulty*(claimsPerMember*faulty+1), echoes)
}

// A transport relays a fact only to the peers that do not hear its origin.
func TestEquivocationIsSpreadAtOnce(t *testing.T) {
	withByzantine(t, func(ctx context.Context, b *dagtest.Adversary) {
		cursor, err := stm.Query(ctx, func(tx *stm.Tx) uint64 { _, next := b.Replica(tx, 0).Feed(tx, 0); return next })
		require.NoError(t, err)
		b.SendFirst(ctx, 0, 3, 0)
		b.SendFirst(ctx, 0, 3, 1)
		pair := b.Held(ctx, 0, 3, 0)
		fed, err := stm.Query(ctx, func(tx *stm.Tx) []host.Signed { fed, _ := b.Replica(tx, 0).Feed(tx, cursor); return fed })
		require.NoError(t, err)
		require.Len(t, pair, 2)
		for _, f := range pair {
			require.Contains(t, fed, host.Signed{Raw: b.Format.EncodeFact(f), Origin: assure.ID(0)})
		}
	})
}

// Each member links to its own version, so all three must be admitted everywhere.
func TestThreeBlocksOfOneRound(t *testing.T) {
	withByzantine(t, func(ctx context.Context, b *dagtest.Adversary) {
		for to := range 3 {
			b.SendFirst(ctx, to, 3, byte(to))
		}
		require.NoError(t, b.Reach(ctx, 5, 0, 1, 2))
		known, ordered := verticesOf(ctx, t, b, 3)
		require.Equal(t, []int{3, 1}, []int{known, ordered})
		require.EqualValues(t, 1, status(ctx, t, b.Network, 0).Stats.Offences)
	})
}

// After a restart each member must claim the block that it has linked to, and not the other one.
func TestDisputeSurvivesPowerLoss(t *testing.T) {
	for i := range long.N(2, 40) {
		withByzantine(t, func(ctx context.Context, b *dagtest.Adversary) {
			for to := range 3 {
				b.SendFirst(ctx, to, 3, byte(to))
				b.SendFirst(ctx, to, 3, byte(3+to))
			}
			require.NoError(t, env.Sleep(ctx, time.Duration(i*37%100+30)*time.Millisecond))
			require.NoError(t, b.Stop(ctx))
			require.NoError(t, b.Start(ctx, 0, 1, 2))
			require.NoError(t, b.Reach(ctx, 3, 0, 1, 2))
		})
	}
}

// Each correct member links to its own version of a block, and the quorum needs all five.
func TestColludingEquivocatorsCannotCrowdOutBlocks(t *testing.T) {
	dagtest.WithAdversary(t, assure.Cluster{Protocol: family(shape(defaultLeaders)), Members: 7}, []int{5, 6}, disputePools(), func(ctx context.Context, b *dagtest.Adversary) {
		for to := range 5 {
			b.SendFirst(ctx, to, 5, byte(to))
		}
		b.SendLinkedJunk(ctx)
		held := len(b.Held(ctx, 0, 5, 0))
		require.NoError(t, b.Reach(ctx, 2, 0, 1, 2, 3, 4))
		require.Equal(t, 2*8, held, "two headers for each round")
	})
}
