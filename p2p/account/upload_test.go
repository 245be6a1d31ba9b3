package account_test

import (
	"context"
	"fmt"
	"os"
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

// punctual fails a late write even if it would not block, as a socket does.
type punctual struct {
	p2p.Stream
	clock    env.Clock
	deadline time.Time
}

func (s *punctual) SetWriteDeadline(t time.Time) error {
	s.deadline = t
	return nil
}

func (s *punctual) Write(p []byte) (int, error) {
	if s.clock.Now().After(s.deadline) {
		return 0, os.ErrDeadlineExceeded
	}
	return s.Stream.Write(p)
}

// upload offers each of eight public peers and a validator 80% of rate, and returns the part of rate
// that each has received. Each write has a deadline that only a wait for the cap would miss.
func upload(t *testing.T, cfg account.Config) map[p2p.PeerID]float64 {
	const seconds = 40
	received := map[p2p.PeerID]float64{}
	if cfg.Essential == nil {
		cfg.Essential = func(_ *stm.Tx, peer p2p.PeerID) bool { return peer == "validator" }
	}
	report := sim.Run(1, func(ctx context.Context) error {
		accounts := account.New(cfg)
		return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			for _, peer := range []p2p.PeerID{"0", "1", "2", "3", "4", "5", "6", "7", "validator"} {
				mine, theirs := p2ptest.Pipe(ctx)
				defer mine.Reset(0)
				s.Go("write", func(ctx context.Context) error {
					stream, end := accounts.Open(ctx, &punctual{Stream: mine, clock: env.ClockOf(ctx)}, account.Usage{Peer: peer})
					defer end()
					for env.Sleep(ctx, 100*time.Millisecond) == nil {
						_ = stream.SetWriteDeadline(env.Now(ctx).Add(50 * time.Millisecond))
						n, err := stream.Write(make([]byte, rate*8/100))
						if err != nil {
							break
						}
						received[peer] += float64(n) / rate / seconds
					}
					return nil
				})
				s.Go("read", func(ctx context.Context) error { return swallow(ctx, p2p.Conn{Stream: theirs}) })
			}
			return env.Sleep(ctx, seconds*time.Second)
		})
	})
	require.NoError(t, report.Err)
	return received
}

func TestPublicPeersShareTheUploadCap(t *testing.T) {
	received := upload(t, account.Config{PublicUploadBytesPerSecond: rate / 2})
	require.InDelta(t, 0.8, received["validator"], 0.01)
	for i := range 8 {
		require.InEpsilon(t, 0.5/8, received[p2p.PeerID(fmt.Sprint(i))], 0.06)
	}
}

func TestEssentialPeerNeverWaitsForPublicOnes(t *testing.T) {
	received := upload(t, account.Config{BytesPerSecond: rate})
	require.InDelta(t, 0.8, received["validator"], 0.01)
	require.Less(t, received["0"], 0.2)
}

// A validator's proof would time out behind a piece for each waiting stream.
func TestGreetingOvertakesDownloads(t *testing.T) {
	var waited time.Duration
	report := sim.Run(1, func(ctx context.Context) error {
		accounts := account.New(account.Config{PublicUploadBytesPerSecond: 10 << 10})
		return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			write := func(ctx context.Context, bytes int) error {
				mine, _ := p2ptest.Pipe(ctx)
				defer mine.Reset(0)
				_, err := accounts.LimitUpload(ctx, mine, "public").Write(make([]byte, bytes))
				return err
			}
			for range 200 {
				s.Go("download", func(ctx context.Context) error {
					_ = write(ctx, 8<<10) // the scope ends first
					return nil
				})
			}
			if err := env.Sleep(ctx, time.Second); err != nil {
				return err
			}
			began := env.Now(ctx)
			err := write(ctx, 300)
			waited = env.Since(ctx, began)
			return err
		})
	})
	require.NoError(t, report.Err)
	require.Less(t, waited, 300*time.Millisecond)
}
