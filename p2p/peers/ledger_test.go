package peers_test

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/stm"
)

func TestWhatEachPenaltyCosts(t *testing.T) {
	for _, c := range []struct {
		credit  float64
		penalty peers.Penalty
		want    float64
	}{
		{1000, peers.Breach, -80},
		{10, peers.Slowness, -20},
		{9, peers.Slowness, -31},
		{20, peers.Disagreement, -22},
		{0, peers.Greed, -10},
	} {
		simulate(t, func(ctx context.Context) {
			l := peers.NewLedger(peers.Config{})
			l.Credit(ctx, "p", c.credit/2)
			l.Credit(ctx, "p", c.credit/2)
			l.Penalise(ctx, "p", c.penalty)
			assert.Equal(t, c.want, score(ctx, l, "p"), c)
			owed := stm.Peek(ctx, l.Owed)
			assert.Equal(t, c.want < peers.RefusedAt, owed == 1, "only a refused peer is disconnected: %v", c)
			stats := stm.Peek(ctx, l.Stats)
			assert.EqualValues(t, owed, stats.Refusals)
			assert.Equal(t, owed, stats.Standings["refused"]+stats.Standings["banned"])
		})
	}
	assert.Equal(t, peers.Slowness, peers.PenaltyOf(p2p.Stalled))
}

func TestDefaultLimitsOfTheLedger(t *testing.T) {
	ctx, l := t.Context(), peers.NewLedger(peers.Config{})
	for range 1025 {
		l.Report(ctx, violation("bad"))
	}
	log := stm.Peek(ctx, l.Violations)
	assert.Len(t, log, 1024)
	for i := range 4096 {
		l.Credit(ctx, p2p.PeerID(fmt.Sprint(i)), 10)
	}
	stats := stm.Peek(ctx, l.Stats)
	assert.Equal(t, 4096, stats.Standings["good"]+stats.Standings["banned"])
}

func TestFullLedgerForgetsTheScoreNearestToZeroNow(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		l := peers.NewLedger(peers.Config{ScoresMax: 3})
		l.Report(ctx, slow("long ago"))
		assert.NoError(t, env.Sleep(ctx, time.Hour))
		l.Credit(ctx, "useful", 15)
		l.Penalise(ctx, "greedy", peers.Greed)
		l.Credit(ctx, "useful", 1)
		assert.Negative(t, score(ctx, l, "long ago"), "a known peer needs no room")
		l.Credit(ctx, "new", 12)
		assert.Zero(t, score(ctx, l, "long ago"))
		l.Credit(ctx, "newer", 12)
		assert.Zero(t, score(ctx, l, "greedy"))
		assert.Equal(t, 16.0, score(ctx, l, "useful"))
	})
}

func TestUnknownAddressClosesNoNetwork(t *testing.T) {
	for from, local := range map[netip.Addr]bool{{}: true, netip.IPv4Unspecified(): false} {
		l := peers.NewLedger(peers.Config{Local: local})
		for range 5 {
			l.ReportFrom(t.Context(), violation("p"), from)
		}
		assert.Len(t, bans(t.Context(), l), 1, from)
	}
}

func TestEnforceDisconnectsNobodyAfterItsEnd(t *testing.T) {
	l := peers.NewLedger(peers.Config{})
	l.Report(t.Context(), violation("first"))
	l.Report(t.Context(), violation("second"))
	ctx, cancel := env.WithCancel(t.Context())
	err := l.Enforce(ctx, func(peer p2p.PeerID, _ p2p.Code) {
		assert.EqualValues(t, "first", peer)
		cancel()
	})
	assert.ErrorIs(t, err, context.Canceled)
}

func TestAgeDecidesOnlyBetweenEqualScores(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		l := peers.NewLedger(peers.Config{ScoresMax: 21})
		for i := range 20 {
			l.Credit(ctx, p2p.PeerID(fmt.Sprint("old", i)), 20)
		}
		for i := range 5 { // each displaces the one before
			assert.NoError(t, env.Sleep(ctx, time.Second))
			l.Credit(ctx, p2p.PeerID(fmt.Sprint("new", i)), 0.5)
		}
		stats := stm.Peek(ctx, l.Stats)
		assert.Equal(t, 20, stats.Standings["good"])
	})
}
