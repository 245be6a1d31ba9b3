package peers_test

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func simulate(t *testing.T, script func(ctx context.Context)) {
	assert.NoError(t, sim.Run(1, func(ctx context.Context) error {
		script(ctx)
		return nil
	}).Err)
}

// bans returns each ban's target and how long it still lasts.
func bans(ctx context.Context, l *peers.Ledger) (all []string) {
	list := stm.Peek(ctx, l.Bans)
	for _, b := range list {
		all = append(all, b.Target+" "+b.Until.Sub(env.Now(ctx)).Round(time.Second).String())
	}
	return all
}

func score(ctx context.Context, l *peers.Ledger, peer p2p.PeerID) float64 {
	return stm.Peek(ctx, func(tx *stm.Tx) float64 { return l.Score(tx, peer) })
}

func TestBansAreListedUntilTheyEndOrAreLifted(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		l := peers.NewLedger(peers.Config{HalfLife: time.Minute, BanFor: time.Hour})
		none := stm.Peek(ctx, l.Bans)
		assert.Equal(t, []peers.Ban{}, none, "JSON shows a list, and not null")
		for range 10 { // a prefix falls no lower than a peer
			l.ReportFrom(ctx, violation("bad"), netip.MustParseAddr("192.0.2.1"))
		}
		for range 2 {
			l.ReportFrom(ctx, violation("bad"), netip.MustParseAddr("198.51.100.1"))
		}
		l.Report(ctx, slow("slow"))
		l.Report(ctx, slow("tardy"))
		l.Penalise(ctx, "greedy", peers.Greed)
		assert.Equal(t, []string{"192.0.2.0/24 1m0s", "bad 1h2m19s", "slow 1m0s", "tardy 1m0s"}, bans(ctx, l))

		ended, cancel := env.WithCancel(ctx)
		cancel()
		for _, target := range []string{"slow", "192.0.2.0/24"} {
			assert.True(t, l.Lift(ended, target), target)
		}
		for _, target := range []string{"slow", "greedy", "198.51.100.0/24", "stranger"} {
			assert.False(t, l.Lift(ctx, target), target)
		}
		assert.Equal(t, []string{"bad 1h2m19s", "tardy 1m0s"}, bans(ctx, l))
		assert.Equal(t, -10.0, score(ctx, l, "greedy"))
		assert.NoError(t, env.Sleep(ctx, time.Minute))
		assert.Equal(t, []string{"bad 1h1m19s"}, bans(ctx, l))
		assert.False(t, l.Lift(ctx, "tardy"))
	})
}
