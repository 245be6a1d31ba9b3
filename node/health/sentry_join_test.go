package health_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// failingAt is a ledger whose Apply fails for one block. Unlike refusing, it reports no halt beforehand.
type failingAt struct {
	coin.Ledger
	height chain.BlockNo
	fail   func() error
}

func (l failingAt) Apply(s coin.State, b chain.Block) (coin.State, error) {
	if b.Header.BlockNo() == l.height {
		return s, l.fail()
	}
	return l.Ledger.Apply(s, b)
}

// withSentry makes the hidden validator the private peer of the sentry, and lets tune change every configuration.
func (n network) withSentry(tune func(i int, cfg *config)) {
	n.Timeout = 3 * time.Minute
	n.BeforeStart = func(i int, cfg *config) {
		if i == sentry {
			cfg.PrivatePeers = []p2p.PeerID{nodetest.ID(hidden)}
		}
		tune(i, cfg)
	}
}

// loseSentry empties the sentry at one height, and returns once the public validators have another.
func (n network) loseSentry(at, until chain.BlockNo) {
	n.hideValidator()
	n.Start(n.All()...)
	n.Reach(at, hidden)
	n.Crash(sentry)
	n.Wipe(sentry)
	n.Reach(until, 0)
}

func (n network) joinSentry() {
	n.At[sentry].Join = true
	n.Start(sentry)
}

// restartSentryUntil starts the sentry again whenever it ends, until it has a block. It gets five starts on one store.
func (n network) restartSentryUntil(height chain.BlockNo) {
	for starts := 1; ; starts++ {
		up := false
		n.Within(n.Timeout, "the block or the sentry's end", func(tx *stm.Tx) bool {
			up = n.At[sentry].Up(tx)
			running := n.Running(tx, sentry)
			return !up || running != nil && running.Tip(tx).BlockNo >= height
		})
		if up {
			return
		}
		require.Less(n, starts, 5, "the sentry has ended at each start: %v", nodetest.Query(n, n.At[sentry].Err))
		n.At[sentry].MayFail = true
		n.Crash(sentry)
		n.Start(sentry)
	}
}

func TestSentryOfAValidatorAtTheTipExecutesNoOldBlock(t *testing.T) {
	for name, c := range map[string]struct {
		protocol string
		k        int
		fail     func() error
	}{
		"invalid": {"tendermint", 4, func() error { return errOldBug }},
		"local":   {"tendermint", 4, func() error { return fmt.Errorf("%w: a file is missing", ledger.ErrLocal) }},
		"panic":   {"tendermint", 4, func() error { panic("format 1 is no longer supported") }},
		"halt":    {"leaderschedule", 20, func() error { return errVersion }},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, c.protocol, 4, 1, func(n network) {
				n.withSentry(func(i int, cfg *config) {
					cfg.K = c.k
					if i == sentry {
						cfg.Ledger = failingAt{cfg.Ledger.(coin.Ledger), 5, c.fail}
					}
				})
				n.Start(n.Except(sentry)...)
				n.Reach(40, 0)
				n.joinSentry()
				n.Reach(50, sentry)
				n.Unblamed(n.All()...)
			})
		})
	}
}

func TestSentryTakesASnapshotThatItsValidatorHas(t *testing.T) {
	simulate(t, "tendermint", 4, 1, func(n network) {
		n.withSentry(func(_ int, cfg *config) {
			cfg.K = 20
			cfg.SnapshotEvery = 4
		})
		n.loseSentry(40, 45)
		n.joinSentry()
		n.Reach(n.Height(0)+3, hidden)
		require.Positive(n, nodetest.Query(n, n.Node(sentry).Chain().Base).BlockNo)
	})
}

// The sentry starts a minute before its validator, which the stalled chain needs.
func TestSentryReplaysForAValidatorThatStartsLater(t *testing.T) {
	simulate(t, "tendermint", 4, 1, func(n network) {
		n.hideValidator()
		n.withSentry(func(int, *config) {})
		n.Start(0, 1, 2)
		n.Reach(30, 0)
		n.Crash(2)
		n.joinSentry()
		n.Sleep(time.Minute)
		n.Start(hidden)
		n.Reach(n.Height(0)+3, 0, hidden)
	})
}

// The validator has made blocks alone. It has the block of the peers' snapshot, but chain-sync would not find that.
func TestSentryReplaysForAValidatorOnItsOwnFork(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, "leaderschedule", 4, 1, func(n network) {
		n.withSentry(func(_ int, cfg *config) {
			cfg.K = 64
			cfg.SnapshotEvery = 1
		})
		n.loseSentry(70, 130)
		n.joinSentry()
		n.Agree(135, 0, hidden)
	})
}

// One peer has stood still since block 10, so its snapshot is old enough for the validator. But it precedes
// the block that the ledger refuses, and a sentry never gives up the blocks after a snapshot.
func TestSentryTakesNoSnapshotOfAStalePeer(t *testing.T) {
	long.SkipUnlessWide(t)
	const stale = 5
	simulate(t, "tendermint", 4, 2, func(n network) {
		replaced := false
		n.withSentry(func(i int, cfg *config) {
			switch {
			case i == stale:
				cfg.HaltAt = 10
			case i == hidden:
				cfg.Retain = 1000
			case i == sentry && replaced:
				cfg.Ledger = failingAt{cfg.Ledger.(coin.Ledger), 12, func() error { return errOldBug }}
			}
		})
		n.loseSentry(20, 40)
		replaced = true
		n.joinSentry()
		n.restartSentryUntil(60)
		n.Reach(60, hidden)
	})
}

// The public peers never finish measuring their states. A project's validator is jailed after two minutes.
func TestSentryWaitsOnlyBrieflyForAnOffer(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, "tendermint", 4, 1, func(n network) {
		var err error
		n.Genesis.Ledger, err = coin.EncodeGenesis(coin.Staking{}, nodetest.Funds(1, 100))
		n.Must(err)
		n.withSentry(func(i int, cfg *config) {
			cfg.K = 16
			if i >= hidden {
				return
			}
			encode := cfg.Encode
			cfg.Encode = func(s coin.State) iter.Seq[[]byte] {
				return func(yield func([]byte) bool) {
					_ = env.Sleep(n.Ctx, time.Hour) // it fails only when the run ends
					encode(s)(yield)
				}
			}
		})
		n.Timeout = 90 * time.Second
		n.loseSentry(24, 54)
		n.joinSentry()
		n.Reach(55, hidden)
	})
}

// joinAndStartWithin gives a sentry's Join and Start one deadline, and returns the result of Join.
func (n network) joinAndStartWithin(limit time.Duration) (joined chain.Tip) {
	started := errors.New("the sentry has started")
	require.ErrorIs(n, registry.Run(n.Ctx, func(ctx context.Context, s *registry.Scope) error {
		cfg, err := n.Config(ctx, sentry)
		if err != nil {
			return err
		}
		cfg.PrivatePeers = []p2p.PeerID{nodetest.ID(hidden)}
		decode := cfg.Decode
		cfg.Decode = func(r io.Reader, after chain.Block) (coin.State, error) {
			_ = env.Sleep(n.Ctx, limit*6/10) // it fails only when the run ends
			return decode(r, after)
		}
		ctx, cancel := env.WithTimeout(ctx, limit)
		defer cancel()
		if joined, err = node.Join(ctx, cfg); err != nil {
			return err
		}
		cfg.Decode = decode
		if _, err := node.Start(ctx, s, cfg); err != nil {
			return err
		}
		return started
	}), started)
	return joined
}

// The program starts the validator only afterwards.
func TestSentryLeavesHalfOfItsDeadlineToStart(t *testing.T) {
	simulate(t, "tendermint", 4, 1, func(n network) {
		n.hideValidator()
		n.Start(0, 1, 2)
		n.Reach(20, 0)
		require.Zero(n, n.joinAndStartWithin(10*time.Second))
	})
}

func TestSentryFinishesAnInstallationBeyondHalfOfItsDeadline(t *testing.T) {
	simulate(t, "tendermint", 4, 1, func(n network) {
		n.BeforeStart = func(_ int, cfg *config) { cfg.K = 20 }
		n.Start(n.Except(sentry)...)
		n.Reach(40, hidden)
		require.Positive(n, n.joinAndStartWithin(10*time.Second).BlockNo)
	})
}

// rootless has none of the optional interfaces of a ledger, so Config.Decode checks a snapshot.
type rootless struct{ l failingAt }

func (r rootless) Apply(s coin.State, b chain.Block) (coin.State, error)   { return r.l.Apply(s, b) }
func (r rootless) Parse(raw []byte) (coin.Transfer, error)                 { return r.l.Parse(raw) }
func (r rootless) Check(s coin.State, t coin.Transfer) (coin.State, error) { return r.l.Check(s, t) }
func (r rootless) Traits(t coin.Transfer) mempool.Traits                   { return r.l.Traits(t) }
func (r rootless) Transactions(b chain.Block) ([][]byte, error)            { return r.l.Transactions(b) }

func (r rootless) Body(s coin.State, slot chain.Slot, ts []coin.Transfer) []byte {
	return r.l.Body(s, slot, ts)
}

// Join can verify a snapshot of such a ledger, and a running node cannot.
func TestRefusedReplayFallsBackWithoutStateRoots(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, "tendermint", 4, 1, func(n network) {
		n.withSentry(func(i int, cfg *config) {
			if i == sentry {
				cfg.PrivatePeers = append(cfg.PrivatePeers, nodetest.ID(absent))
				cfg.Ledger = rootless{failingAt{cfg.Ledger.(coin.Ledger), 5, func() error { return errOldBug }}}
			}
		})
		n.Start(n.Except(sentry)...)
		n.Reach(40, 0)
		n.joinSentry()
		n.restartSentryUntil(100)
	})
}
