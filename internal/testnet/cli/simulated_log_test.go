package cli

import (
	"context"
	"io"
	"log"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/node/testnet/spec"
)

func TestASimulatedNodeCanLog(t *testing.T) {
	program := core.Spec()
	open := program.Open
	program.Open = func(ctx context.Context, on spec.Node) (core.Config, error) {
		on.Logger.Info("opened " + on.Name)
		return open(ctx, on)
	}
	a, err := app.New(program)
	require.NoError(t, err)

	dir := t.TempDir()
	scenario := filepath.Join(dir, "scenario.yaml")
	require.NoError(t, os.WriteFile(scenario, []byte("{consensus: tendermint, nodes: 1, steps: [{wait: 1s}]}"), 0o600))
	stderr, err := os.Create(filepath.Join(dir, "stderr")) // only a file gets a queue
	require.NoError(t, err)
	defer stderr.Close()
	defer log.SetOutput(log.Writer())
	log.SetOutput(stderr)

	require.NoError(t, Run(t.Context(), a, []string{"scenario", scenario, "--simulate"}, io.Discard, stderr))
	logged, err := os.ReadFile(stderr.Name())
	require.NoError(t, err)
	require.Contains(t, string(logged), "opened node0")
}
