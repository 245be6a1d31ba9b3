package process_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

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
