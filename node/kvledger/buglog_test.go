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
