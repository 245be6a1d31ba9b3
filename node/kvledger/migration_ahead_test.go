package kvledger_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/store"
)

// migratingAt returns the version after one with heartbeats and the given Rules.
func migratingAt(rules uint32, height chain.BlockNo, migrate func(*kvledger.Context) error) (first, next kvledger.App[op]) {
	first = corrected(bank(nil))
	first.Rules = rules
	first.Heartbeat = 5
	next = first.Next()
	next.UpgradeAt = height
	next.Migrate = migrate
	return first, next
}

// openMigrating returns a ledger without a node, whose block 2 runs a migration under Rules 2.
func openMigrating(migrate func(*kvledger.Context) error) (bare, node.MigratingLedger[kvledger.State]) {
	first, next := migratingAt(2, 2, migrate)
	b := openBare(first, funded(1), store.NewMemory())
	b.config = must(next.Open(context.Background(), specOf(b.Genesis)))
	return b, b.Ledger.(node.MigratingLedger[kvledger.State])
}

func (b bare) after(s kvledger.State, slot chain.Slot) kvledger.State {
	return must(b.Ledger.Apply(s, b.propose(s, slot)))
}

func TestMigrationSeesTheParentAndTheBlockItsOwnTime(t *testing.T) {
	var migratedAt, begunAt time.Time
	first, next := migratingAt(2, 2, func(c *kvledger.Context) error {
		migratedAt = c.Time
		c.Emit("migrated", fmt.Sprint(c.Height))
		return errors.Join(c.SetWeight(key(5).Public(), 7), c.Upgrade(2, 100))
	})
	next.Begin = func(c *kvledger.Context) error {
		begunAt = c.Time
		c.Emit("begun")
		return nil
	}
	old := kvledgertest.New(t, first, kvledger.Genesis{})
	old.Advance(time.Second)
	ch := kvledgertest.Restart(old, next)
	ch.Advance(time.Hour)
	require.Equal(t, ch.Genesis().Start.Add(time.Second), migratedAt)
	require.Equal(t, migratedAt.Add(time.Hour), begunAt)
	require.Equal(t, []kvledger.Event{{Kind: "migrated", Values: []string{"2"}}, {Kind: "begun"}}, must(kvledger.ResultsOf(ch.Block())).Events)
	ch.View(func(c *kvledger.Context) {
		version, upgradeAt := c.Version()
		require.EqualValues(t, 1, version)
		require.EqualValues(t, 100, upgradeAt)
		require.Len(t, c.Validators(), 5)
		for _, v := range c.Validators() {
			require.Equal(t, begunAt, c.LastSeen(v.Key), "the halt makes nobody absent")
		}
	})
}

// The version's first block is also the first of its epoch, or skips one.
func TestWeightOfAMigrationWaitsTwoEpochs(t *testing.T) {
	const epochSlots = 10
	for _, epoch := range []chain.Slot{1, 2} {
		_, next := migratingAt(2, 1, func(c *kvledger.Context) error { return c.SetWeight(key(5).Public(), 7) })
		b := openBare(next.Previous.(kvledger.App[op]), kvledger.Genesis{EpochSlots: epochSlots}, store.NewMemory())
		b.config = must(next.Open(t.Context(), specOf(b.Genesis)))
		after := b.after(b.Initial, epoch*epochSlots)
		for later, want := range []uint64{0, 0, 7} {
			e, _ := b.Ledger.(ledger.Staked[kvledger.State]).EpochAt(after, (epoch+chain.Slot(later))*epochSlots)
			require.Equal(t, want, e.WeightOf(key(5).Public()), "%d epochs after epoch %d", later, epoch)
		}
	}
}

func TestMigrationsOfTwoParentsAreKeptUntilTheHeightIsFinal(t *testing.T) {
	runs := 0
	b, ahead := openMigrating(func(c *kvledger.Context) error {
		runs++
		notes.Set(c, "migrated", c.Time.String())
		c.Emit("migrated")
		return nil
	})
	parents := []kvledger.State{b.after(b.Initial, 1), b.after(b.Initial, 2), b.after(b.Initial, 3)}
	alone := b.propose(parents[0], 9)
	runs = 0

	ahead.MigrateAhead(t.Context(), b.Initial, 0)
	require.Zero(t, runs, "no migration is due")
	ahead.MigrateAhead(t.Context(), parents[0], 1)
	require.Equal(t, 1, runs)
	for slot := chain.Slot(5); slot < 9; slot++ {
		b.propose(parents[0], slot)
		b.propose(parents[1], slot)
	}
	require.Equal(t, alone.Body, b.propose(parents[0], 9).Body, "earlier proposals leave no trace in the result")
	require.Equal(t, 2, runs)

	b.propose(parents[2], 9)
	b.propose(parents[1], 9)
	require.Equal(t, 3, runs)
	child := b.after(parents[0], 9)
	require.Equal(t, 4, runs, "the oldest was dropped")

	ahead.MigrateAhead(t.Context(), child, 1)
	b.propose(parents[0], 9)
	require.Equal(t, 4, runs)
	ahead.MigrateAhead(t.Context(), child, 2)
	b.propose(parents[0], 9)
	require.Equal(t, 5, runs, "the final height has freed it")
}

func TestOnlyALocalFailureOfAMigrationIsRepeated(t *testing.T) {
	for _, failure := range []error{errors.New("no such table"), ledger.ErrLocal} {
		runs := 0
		b, ahead := openMigrating(func(*kvledger.Context) error {
			if runs++; runs == 1 {
				return failure
			}
			return nil
		})
		parent := b.after(b.Initial, 1)
		ahead.MigrateAhead(t.Context(), parent, 0)
		_, err := b.Ledger.Apply(parent, b.propose(parent, 2))
		if failure == ledger.ErrLocal {
			require.NoError(t, err)
		} else {
			require.ErrorIs(t, err, failure)
		}
	}
}

func TestLedgerOutlivesANodeThatStopsDuringAMigration(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	b, ahead := openMigrating(func(c *kvledger.Context) error {
		stop()
		notes.Set(c, "migrated", "yes")
		return nil
	})
	parent := b.after(b.Initial, 1)
	ahead.MigrateAhead(ctx, b.Initial, 0)
	_, err := b.Ledger.Apply(parent, b.propose(parent, 2))
	require.ErrorIs(t, err, ledger.ErrLocal, "the block must not count as invalid")
	b.after(parent, 3)
}

// One node stops in the middle of the migration, and one replays it afterwards.
func TestEveryNodeGetsTheSameMigration(t *testing.T) {
	const steps, upgradeAt, late = 20, 8, 6
	eachProtocol(t, func(t *testing.T, e catalog.Entry) {
		first, next := migratingAt(2, upgradeAt, nil)
		simulate(t, e.Name, 7, first, func(n *network) {
			began := false
			next.Migrate = func(c *kvledger.Context) error {
				began = true
				for i := range steps {
					notes.Set(c, fmt.Sprint(i), c.Time.String())
					n.Must(env.Sleep(n.Ctx, time.Second))
				}
				return nil
			}
			n.install(next, n.All()...)
			n.Timeout = 10 * time.Minute
			n.Start(n.All()...)
			n.Reach(1, n.All()...)
			n.Stop(late)
			n.Reach(upgradeAt-2, 0)
			for i := 0; !began; i++ {
				require.Less(n, i, 60, "no migration has begun")
				n.Sleep(time.Second)
			}
			n.Sleep(3 * time.Second)
			asked := env.Now(n.Ctx)
			n.Stop(0)
			require.Less(n, env.Since(n.Ctx, asked), steps/2*time.Second, "the migration ends with the node")
			n.Start(0)
			n.Reach(upgradeAt+2, n.Except(late)...)
			n.Start(late)
			n.Reach(n.Height(0)+2, n.All()...)
			n.Agree(upgradeAt+1, n.All()...)
			for _, i := range n.All() {
				require.True(n, strings.HasSuffix(view(n.state(i), func(c *kvledger.Context) string {
					note, _ := notes.Get(c, "0")
					return note
				}), "UTC"))
			}
		})
	})
}

func TestNodeThatHaltsBeforeTheUpgradeDoesNotMigrate(t *testing.T) {
	runs := 0
	first, next := migratingAt(2, 4, func(*kvledger.Context) error { runs++; return nil })
	simulate(t, "tendermint", 1, first, func(n *network) {
		n.haltAt[0] = 3
		n.install(next, 0)
		n.Start(0)
		n.awaitHalt("no block after 3", 0)
		n.Sleep(time.Second)
	})
	require.Zero(t, runs)
}
