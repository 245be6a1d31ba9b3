package kvledger_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

// Any sender can cause such an error, so it must stay out of the usual log.
func TestOrdinaryErrorIsLoggedAtTheLevelDebug(t *testing.T) {
	app := bank(scripts{"bid": func(*kvledger.Context) error { return errors.New("the auction has ended") }})
	for level, logged := range map[slog.Level]bool{slog.LevelDebug: true, slog.LevelInfo: false} {
		var log strings.Builder
		logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: level}))
		b := openBare(app, funded(1), store.NewMemory())
		b.Ledger = must(app.Open(t.Context(), spec.Node{Genesis: b.Genesis, Store: store.NewMemory(), Logger: logger})).Ledger
		b.propose(b.Initial, 1, b.sign(0, 0, 0, run("bid")))
		require.Equal(t, logged, strings.Contains(log.String(), "the auction has ended"), log.String())
	}
}

func TestTableThatAnUpgradeLeavesBehindIsLogged(t *testing.T) {
	const (
		forgotten kvledger.Table[int, int] = "forgotten"
		emptied   kvledger.Table[int, int] = "emptied"
		unused    kvledger.Table[int, int] = "unused"
	)
	// upgrade executes the first block of a version without those tables twice, as in two rounds.
	upgrade := func(rules uint32, migrated ...kvledger.Table[int, int]) string {
		first := corrected(bank(nil), forgotten, emptied, unused)
		first.Rules = rules
		first.Init = func(c *kvledger.Context, _ kvledger.Genesis) error {
			notes.Set(c, "kept", "")
			for i := range 100 {
				forgotten.Set(c, i, i)
				emptied.Set(c, i, i)
			}
			return nil
		}
		next := corrected(first.Next())
		next.Rules = rules
		next.UpgradeAt = 1
		next.Migrate = func(c *kvledger.Context) error {
			for _, table := range migrated {
				for key := range table.All(c) {
					table.Delete(c, key)
				}
			}
			return nil
		}
		var log strings.Builder
		logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))
		b := openBare(first, funded(1), store.NewMemory())
		b.Ledger = must(next.Open(t.Context(), spec.Node{Genesis: b.Genesis, Store: store.NewMemory(), Logger: logger})).Ledger
		b.propose(b.Initial, 2)
		must(b.Ledger.Apply(b.Initial, b.propose(b.Initial, 1)))
		return log.String()
	}
	require.Regexp(t, `^.* height=1 version=1 tables=\[forgotten\]\n$`, upgrade(1, emptied))
	require.Empty(t, upgrade(1, emptied, forgotten))
	require.Empty(t, upgrade(0, emptied), "under Rules 0 the version can still use the table")
}
