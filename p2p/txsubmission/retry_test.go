package txsubmission

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// follower is a pool that follows a chain.
type follower struct {
	*pool
	tip *stm.Var[chain.Tip]
}

func newFollower() follower { return follower{newPool(), stm.NewVar(chain.Tip{})} }

func (f follower) config() Config {
	cfg := config(f.pool)
	cfg.Retry = func(err error) bool { return errors.Is(err, errRefused) }
	cfg.Tip = f.tip.Get
	return cfg
}

// extend adds a block with these transactions.
func (f follower) extend(ctx context.Context, raws ...[]byte) error {
	if err := f.add(ctx, raws...); err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		f.tip.Set(tx, chain.Tip{BlockNo: f.tip.Get(tx).BlockNo + 1})
		return nil
	})
}

// follow adds an empty block ten times a second.
func (f follower) follow(ctx context.Context, d time.Duration) error {
	for range d / (100 * time.Millisecond) {
		if err := errors.Join(env.Sleep(ctx, 100*time.Millisecond), f.extend(ctx)); err != nil {
			return err
		}
	}
	return nil
}

func TestRefusedTransactionsEnterOnceTheNodeHasCaughtUp(t *testing.T) {
	raws := sequence(21, 8)
	for _, c := range []struct {
		name        string
		idle, lag   time.Duration // without blocks, and then with blocks that do not help
		requestsMax int           // for one transaction
	}{
		{"a block behind", time.Second, 0, 1},
		{"an hour without blocks", time.Hour, 0, 63},
		{"many blocks behind", 0, 5 * time.Second, 1},
		{"between two repetitions", 0, 140 * time.Second, 5},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.NoError(t, sim.Run(1, func(ctx context.Context) error {
				f := newFollower()
				r, err := pulling(ctx, client(f.config()), func(ctx context.Context) error {
					if err := errors.Join(env.Sleep(ctx, c.idle), f.follow(ctx, c.lag), f.extend(ctx, raws[0])); err != nil {
						return err
					}
					ctx, cancel := env.WithTimeout(ctx, pauseDefault+time.Millisecond)
					defer cancel()
					return f.has(ctx, raws...)
				}, serving(newPool(raws[1:]...)))
				if _, most := r.asked(); most > c.requestsMax {
					return fmt.Errorf("a transaction was fetched %d times", most)
				}
				return errors.Join(err, r.honest())
			}).Err)
		})
	}
}

func TestRetriesAreBounded(t *testing.T) {
	for _, c := range []struct {
		name               string
		count, bytes, kept int
	}{
		{"by count", keptMax + 40, 8, keptMax},
		{"by bytes", 12, keptBytesMax / 8, 8},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.NoError(t, sim.Run(1, func(ctx context.Context) error {
				f, raws := newFollower(), sequence(c.count+1, c.bytes)
				_, err := pulling(ctx, client(f.config()), func(ctx context.Context) error {
					return errors.Join(env.Sleep(ctx, time.Minute), f.extend(ctx, raws[0]), env.Sleep(ctx, time.Minute))
				}, servingOnce(newPool(raws[1:]...)))
				return errors.Join(err, f.tally(ctx, c.count+c.kept, c.count))
			}).Err)
		})
	}
}

func TestRetriesOfInvalidTransactionsAreSlowAndEnd(t *testing.T) {
	const count = 2 * windowMin
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		f := newFollower()
		_, err := pulling(ctx, client(f.config()), func(ctx context.Context) error {
			if err := errors.Join(env.Sleep(ctx, 10*time.Second), f.follow(ctx, 10*time.Second)); err != nil {
				return err
			}
			if retries := f.state.Load(ctx).offers - count; retries > 10*windowMin {
				return fmt.Errorf("%d retries in 10 s", retries)
			}
			if err := f.follow(ctx, keepFor); err != nil {
				return err
			}
			offers := f.state.Load(ctx).offers
			return errors.Join(f.follow(ctx, time.Minute), f.tally(ctx, offers, offers))
		}, servingOnce(newPool(sequence(count+1, 8)[1:]...)))
		return err
	}).Err)
}

func TestRetryAndTipGoTogether(t *testing.T) {
	noTip, noRetry := newFollower().config(), newFollower().config()
	noTip.Tip = nil
	noRetry.Retry = nil
	_, err := NewClient(noTip)
	require.ErrorContains(t, err, "Config.Tip")
	_, err = NewClient(noRetry)
	require.ErrorContains(t, err, "Config.Retry")
}

// The peer may have lost the transaction long ago, to a block, a replacement or its age.
func TestTransactionThatIsNoLongerAnnouncedIsNotRetried(t *testing.T) {
	raws := sequence(2, 8)
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		f, peer := newFollower(), newPool(raws[1])
		_, err := pulling(ctx, client(f.config()), func(ctx context.Context) error {
			return errors.Join(env.Sleep(ctx, time.Second), peer.remove(ctx, raws[1]),
				env.Sleep(ctx, 2*repeatMax), f.extend(ctx, raws[0]), env.Sleep(ctx, time.Minute))
		}, serving(peer))
		return errors.Join(err, f.tally(ctx, 1, 1))
	}).Err)
}

// Anybody can make trusted peers relay what this node refuses, by sending them rival transactions.
func TestRetriesCostAWindowASecondForEachPeer(t *testing.T) {
	const peers, seconds = 20, 20
	for _, trusted := range []bool{false, true} {
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			f, offers := newFollower(), 0
			cfg := f.config()
			cfg.offer(func(context.Context, []byte) error {
				offers++
				return errRefused
			})
			c, source := client(cfg), newPool(loose(1, 4*windowMin, 8)...)
			inner, stop := env.WithCancel(ctx)
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				defer stop()
				for i := range peers {
					a, b := simnet.NewLink(ctx, simnet.Config{Latency: time.Millisecond}).Pipe()
					conn := p2p.Conn{Peer: p2p.PeerID(fmt.Sprint(i)), Stream: a, Essential: func(context.Context) bool { return trusted }}
					s.Go("server", func(context.Context) error {
						_ = servingOnce(source)(inner, p2p.Conn{Peer: "client", Stream: b}) // ends with the test
						return nil
					})
					s.Go("client", func(context.Context) error {
						_ = c.Pull(inner, conn) // ends with the test
						return nil
					})
				}
				if err := env.Sleep(ctx, 20*time.Second); err != nil {
					return err
				}
				offers = 0
				if err := f.follow(ctx, seconds*time.Second); err != nil {
					return err
				}
				if most := peers * seconds * windowMin; offers < most/2 || offers > most {
					return fmt.Errorf("%d retries, want %d to %d", offers, most/2, most)
				}
				return nil
			})
		}).Err, "trusted: %v", trusted)
	}
}
