package account_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/account"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestTrustedPeerNeverWaitsForOtherEssentialOnes(t *testing.T) {
	received := upload(t, account.Config{
		BytesPerSecond: rate,
		Essential:      func(*stm.Tx, p2p.PeerID) bool { return true },
		Trusted:        func(_ *stm.Tx, peer p2p.PeerID) bool { return peer == "validator" },
	})
	require.InDelta(t, 0.8, received["validator"], 0.01)
	require.Less(t, received["0"], 0.2)
}

func TestAPushedSessionIsDelayedWithoutGreed(t *testing.T) {
	const lasts = 3 * account.GreedAfter
	var read int
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		accounts := account.New(account.Config{BytesPerSecond: 1000, Greedy: func(context.Context, p2p.PeerID) { t.Error("reported as greedy") }})
		return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			mine, theirs := p2ptest.Pipe(ctx)
			defer mine.Reset(0)
			s.Go("push", func(ctx context.Context) (err error) {
				for err == nil && env.Sleep(ctx, 100*time.Millisecond) == nil {
					_, err = theirs.Write(make([]byte, 1000))
				}
				return nil
			})
			stream, end := accounts.Open(ctx, mine, account.Usage{Peer: "public", Ours: true})
			defer end()
			account.MeterPushed(stream, func() bool { return true })
			for until := env.Now(ctx).Add(lasts); env.Now(ctx).Before(until); {
				n, err := stream.Read(make([]byte, 100))
				if err != nil {
					return err
				}
				read += n
			}
			return nil
		})
	}).Err)
	require.InEpsilon(t, 1000*lasts.Seconds(), read, 0.1)
}
