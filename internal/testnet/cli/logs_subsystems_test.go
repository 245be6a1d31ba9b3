package cli

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// loggedSources runs a node with GOLOG_LOG_LEVEL set to levels. It returns the distinct pairs of logger
// and component in the log, such as "synod chain".
func loggedSources(t *testing.T, levels string) []string {
	_, folders := initFolders(t, 1, "--consensus", "tendermint")
	variables := []string{"GOLOG_LOG_LEVEL=" + levels, "GOLOG_LOG_FMT=json"}
	n := spawnWithEnv(t, variables, folders[0], "--http", "127.0.0.1:0")
	statusAbove(t, n, 2)
	require.NoError(t, n.cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, n.cmd.Wait(), n.stderr)
	sources := map[string]bool{}
	for line := range bytes.Lines(n.stderr.Bytes()) {
		var record struct{ Logger, Component string }
		require.NoError(t, json.Unmarshal(line, &record), string(line))
		sources[strings.TrimSpace(record.Logger+" "+record.Component)] = true
	}
	return slices.Sorted(maps.Keys(sources))
}

func TestEachComponentHasASubsystem(t *testing.T) {
	for levels, want := range map[string][]string{
		"":                              {"synod/health"},
		"synod/chain=info":              {"synod/chain chain", "synod/health"},
		"synod/consensus=debug":         {"synod/consensus consensus", "synod/health"},
		"synod=debug":                   {"synod", "synod chain", "synod consensus", "synod mempool", "synod/health"},
		"synod=info,synod/chain=error":  {"synod", "synod mempool", "synod/health"},
		"synod=info,synod/health=error": {"synod", "synod chain", "synod mempool"},
		"synod/mempool=info,synod/statesync=info": {"synod/health", "synod/mempool mempool", "synod/statesync"},
		"info,synod=error":                        {"synod/health"},
	} {
		t.Run(levels, func(t *testing.T) {
			t.Parallel()
			require.Equal(t, want, loggedSources(t, levels))
		})
	}
}
