package process_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/health"
)

func TestOnlyAFailureIsLoggedAsAnError(t *testing.T) {
	for level, e := range map[string]health.Event{
		"ERROR": {Condition: process.NoPeers()},
		"WARN":  {Condition: health.Condition{Kind: health.DiskFull, Warning: true}},
		"INFO":  {Condition: process.NoPeers(), Ended: true},
	} {
		var out strings.Builder
		process.LogCondition(t.Context(), slog.New(slog.NewTextHandler(&out, nil)), slog.LevelError, e)
		require.Contains(t, out.String(), "level="+level)
	}
}

func TestCheckRulesNamesAVersionThatNeedsAsking(t *testing.T) {
	found := process.CheckRules(&host.VersionStatus{Running: 2, Ready: 2, Supported: 3})
	require.True(t, found.Warning)
	require.Contains(t, found.Remedy, "--rules 3")
	for name, rules := range map[string]*host.VersionStatus{
		"one version":     nil,
		"newest or limit": {Running: 2, Ready: 2, Supported: 2},
		"asked":           {Running: 2, Ready: 3, Supported: 3},
		"joining":         {Supported: 1},
	} {
		require.Zero(t, process.CheckRules(rules), name)
	}
}
