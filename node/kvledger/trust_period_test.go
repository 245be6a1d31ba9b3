package kvledger_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

func TestOnlyOlderRulesHaveNoTrustPeriodByDefault(t *testing.T) {
	for _, c := range []struct {
		rules  uint32
		rules0 bool
		want   time.Duration
	}{{0, false, 14 * 24 * time.Hour}, {2, false, 14 * 24 * time.Hour}, {0, true, light.Forever}, {1, false, light.Forever}} {
		app := bank(nil)
		app.Rules = c.rules
		require.Equal(t, c.want, openBare(app, kvledger.Genesis{Rules0: c.rules0}, store.NewMemory()).CatchUp.TrustPeriod, "%+v", c)
	}
}

func TestChangeOfValidatorsWithoutATrustPeriodIsLoggedOnce(t *testing.T) {
	for period, want := range map[time.Duration]int{0: 1, time.Hour: 0, light.Forever: 0} {
		app := bank(scripts{"": func(c *kvledger.Context) error { return c.SetWeight(c.Sender, 5) }})
		app.TrustPeriod = period
		var log strings.Builder
		b := openBare(app, kvledger.Genesis{Rules0: true}, store.NewMemory())
		b.Ledger = must(app.Open(t.Context(), spec.Node{Genesis: b.Genesis, Store: store.NewMemory(), Logger: slog.New(slog.NewTextHandler(&log, nil))})).Ledger

		s := must(b.Ledger.Apply(b.Initial, b.propose(b.Initial, 1)))
		s = must(b.Ledger.Apply(s, b.propose(s, 2, b.sign(7, 0, 0, run("")))))
		require.Empty(t, log.String(), "fixed validators need no period")
		for slot := chain.Slot(3); slot < 6; slot++ {
			s = must(b.Ledger.Apply(s, b.propose(s, slot)))
		}
		require.Equal(t, want, strings.Count(log.String(), "App.TrustPeriod is not set"), "period %v", period)
	}
}
