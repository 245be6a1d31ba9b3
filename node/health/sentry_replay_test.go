package health_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
)

var (
	errOldBug  = errors.New("the block relies on a bug")
	errVersion = fmt.Errorf("%w: the block needs another version", ledger.ErrHalt)
)

// refusing is a ledger that cannot execute one block.
type refusing struct {
	coin.Ledger
	height chain.BlockNo
	err    error
	halted *bool // the block before has been applied, and err is a halt
}

func (l refusing) Halt(coin.State) error {
	if *l.halted {
		return l.err
	}
	return nil
}

func (l refusing) Apply(s coin.State, b chain.Block) (coin.State, error) {
	if b.Header.BlockNo() == l.height {
		return s, l.err
	}
	*l.halted = b.Header.BlockNo()+1 == l.height && errors.Is(l.err, ledger.ErrHalt)
	return l.Ledger.Apply(s, b)
}

// startRefusingSentry adds a sentry to a chain of 40 blocks. Its ledger fails at a height.
func (n network) startRefusingSentry(height chain.BlockNo, err error, join bool) {
	n.Timeout = 5 * time.Minute
	others := n.BeforeStart
	n.BeforeStart = func(i int, cfg *config) {
		if others != nil {
			others(i, cfg)
		}
		if i == sentry {
			cfg.PrivatePeers = []p2p.PeerID{nodetest.ID(hidden)}
			cfg.Ledger = refusing{cfg.Ledger.(coin.Ledger), height, err, new(bool)}
		}
	}
	n.Start(n.Except(sentry)...)
	n.Reach(40, 0)
	n.At[sentry].Join = join
	n.Start(sentry)
}

func (n network) requireSnapshotAfterOneRestart() {
	err := n.Ended(sentry)
	require.ErrorContains(n, err, "start the node again")
	require.NotErrorIs(n, err, node.ErrDiverged)
	n.Crash(sentry)
	n.Start(sentry)
	n.Reach(n.Height(0)+3, sentry)
	n.Unblamed(n.All()...)
}

func TestRefusedReplayFallsBackToASnapshot(t *testing.T) {
	for _, entry := range builtin.Catalog() {
		if !long.Runs(entry.Name, "tendermint", "raft", "praos") {
			continue
		}
		for name, cause := range map[string]error{"invalid": errOldBug, "halt": errVersion, "root": &ledger.RootError{}} {
			t.Run(entry.Name+"/"+name, func(t *testing.T) {
				simulate(t, entry.Name, 4, 1, func(n network) {
					if entry.Traits.Forks { // enough headers to vouch for a snapshot
						n.BeforeStart = func(_ int, cfg *config) { cfg.K = 20 }
					}
					n.startRefusingSentry(5, cause, true)
					n.requireSnapshotAfterOneRestart()
				})
			})
		}
	}
}

// strict is a ledger that accepts no transfer.
type strict struct{ coin.Ledger }

func (strict) Parse([]byte) (coin.Transfer, error) { return coin.Transfer{}, errOldBug }

// The node of a DAG refuses no block. It derives another, and learns of that later.
func TestReplayThatDerivesAnotherBlockFallsBack(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, "mysticeti", 4, 1, func(n network) {
		n.Timeout = 5 * time.Minute
		n.BeforeStart = func(i int, cfg *config) {
			if i == sentry {
				cfg.PrivatePeers = []p2p.PeerID{nodetest.ID(hidden)}
				cfg.Ledger = strict{cfg.Ledger.(coin.Ledger)}
			}
		}
		n.Start(n.Except(sentry)...)
		n.Reach(3, 0)
		payment := coin.Transfer{To: nodetest.Address(1), Amount: 1, Fee: coin.FeeMin}
		n.Include(0, coin.Sign(nodetest.Key(0), n.Genesis.Hash(), payment).Bytes())
		n.Reach(40, 0)
		n.At[sentry].Join = true
		n.Start(sentry)
		n.requireSnapshotAfterOneRestart()
	})
}

func TestReplayThatIsRefusedAtOnceFallsBack(t *testing.T) {
	simulate(t, "tendermint", 4, 1, func(n network) {
		n.startRefusingSentry(1, errOldBug, true)
		n.requireSnapshotAfterOneRestart()
	})
}

func TestSentryStopsAtOtherDivergences(t *testing.T) {
	for name, c := range map[string]struct {
		height chain.BlockNo
		join   bool
	}{"after the replay": {46, true}, "without Join": {5, false}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, "tendermint", 4, 1, func(n network) {
				n.startRefusingSentry(c.height, errOldBug, c.join)
				require.ErrorIs(n, n.Ended(sentry), node.ErrDiverged)
				n.Crash(sentry)
				n.Reach(70, 0)
				n.At[sentry].Join = true
				n.Start(sentry)
				require.ErrorIs(n, n.Ended(sentry), node.ErrDiverged)
			})
		})
	}
}

func TestSentryKeepsAHaltThatItsOperatorHasSet(t *testing.T) {
	simulate(t, "tendermint", 4, 1, func(n network) {
		n.BeforeStart = func(i int, cfg *config) {
			if i == sentry {
				cfg.HaltAt = 5
			}
		}
		n.startRefusingSentry(0, nil, true)
		n.Reach(5, sentry)
		n.Sleep(10 * time.Second)
		n.awaitAny(health.Halted, sentry)
		n.Stop(sentry)
	})
}
