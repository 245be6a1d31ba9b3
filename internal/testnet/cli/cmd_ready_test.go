package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/health"
)

func TestCannotSpare(t *testing.T) {
	const active, absent, unknown = health.PresenceActive, health.PresenceAbsent, health.PresenceUnknown
	for name, c := range map[string]struct {
		self     string
		quorum   uint64
		presence []health.Presence
		want     string
	}{
		"four":                {"node0", 2667, []health.Presence{active, active, active, active}, ""},
		"four with one down":  {"node0", 2667, []health.Presence{active, active, active, absent}, "only 333 may fail"},
		"three":               {"node0", 2001, []health.Presence{active, active, active}, "its weight is 1000, and only 999 may fail"},
		"three of a majority": {"node0", 1501, []health.Presence{active, active, active}, ""},
		"four at the start":   {"node0", 2667, []health.Presence{active, unknown, unknown, unknown}, ""},
		"three at the start":  {"node0", 2001, []health.Presence{active, unknown, unknown}, "only 999 may fail"},
		"a full node":         {"", 2001, []health.Presence{active, active, active}, ""},
		"no known quorum":     {"node0", 0, []health.Presence{unknown, unknown}, ""},
	} {
		seen := health.Participation{Quorum: c.quorum}
		for i, presence := range c.presence {
			seen.Validators = append(seen.Validators, health.Validator{Name: fmt.Sprint("node", i), Weight: 1000, Presence: presence})
		}
		view := api.Consensus{Self: c.self, Quorum: c.quorum, Participation: seen.Validators}
		if spare, known := seen.Spare(); known {
			view.SpareWeight = &spare
		}
		if c.want == "" {
			require.Empty(t, cannotSpare(view), name)
		} else {
			require.Contains(t, cannotSpare(view), c.want, name)
		}
	}
}

func TestReadyWarnsOfTheOnlyValidatorWithoutFailing(t *testing.T) {
	t.Parallel()
	withNodeRunning(t, "50ms", func(_, url string) {
		waitFor(t, url, func(api.Status) bool {
			_, _, stderr := command(t.Context(), "ready", "--node", url)
			return strings.Contains(stderr, "warning: the chain cannot spare this validator")
		})
		status, stdout, _ := command(t.Context(), "ready", "--node", url)
		require.Equal(t, 0, status)
		require.Equal(t, "ready\n", stdout)
	})
}
