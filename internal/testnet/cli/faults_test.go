package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
)

// TestFaults: the whole of it, small, on both transports: under load one node is killed and a minority cut off, and no promise is broken.
func TestFaults(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, transport := range []string{"tcp", "quic"} {
		t.Run(transport, func(t *testing.T) {
			places := t.TempDir()
			t.Setenv("TMPDIR", places)
			status, stdout, stderr := command(t.Context(), "up", "--nodes", "5", "--slot", "80ms", "--until-block", "12",
				"--load", "40", "--kill-restart", "--partition", "--transport", transport, "--json")
			require.Equal(t, 0, status, stderr)
			require.Empty(t, stderr)
			var s summary
			require.NoError(t, json.Unmarshal([]byte(lastLine(stdout)), &s))
			require.True(t, s.Converged)
			require.Equal(t, 1, s.Restarts)
			require.Equal(t, 1, s.Partitions)
			require.Positive(t, s.Rollbacks)
			require.Positive(t, s.TxsOnChain)
			require.Equal(t, s.TxsAccepted, s.TxsOnChain+s.TxsPending)
			require.Zero(t, s.Violations+s.Leaks)
			require.Positive(t, s.FirstBlockSeconds)
			left, err := os.ReadDir(places)
			require.NoError(t, err)
			require.Empty(t, left, "the child's directory is removed")
		})
	}
}

// TestConsensus: the same with blocks that are final: who is killed comes back, who is cut off stands still meanwhile, and there is no rollback.
func TestConsensus(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"tendermint", "raft", "jolteon"}[:long.N(long.Width(1, 2), 3)] {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			status, stdout, stderr := isolated(t.Context(), "up", "--consensus", way, "--nodes", "4", "--slot", "80ms", "--until-block", "12",
				"--load", "40", "--kill-restart", "--partition", "--json")
			require.Equal(t, 0, status, stderr)
			var s summary
			require.NoError(t, json.Unmarshal([]byte(lastLine(stdout)), &s))
			require.True(t, s.Converged)
			require.Equal(t, []int{1, 1}, []int{s.Restarts, s.Partitions})
			require.Positive(t, s.TxsOnChain)
			require.Zero(t, int(s.Rollbacks)+s.Violations+s.Leaks)
		})
	}
}

// TestFaultsOnDisk: a network in a directory goes through the same, for a time instead of up to a block, and once more from where it ended: the accounts'
// nonces and the child's chain are those of the first run.
func TestFaultsOnDisk(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "net")
	var last summary
	for _, flags := range [][]string{{"--nodes", "3", "--slot", "60ms", "--partition", "--kill-restart"}, {"--kill-restart"}} {
		status, stdout, stderr := isolated(t.Context(), append(flags, "--for", "1s", "--load", "40", "--json", "--data-dir", dir)...)
		require.Equal(t, 0, status, stderr)
		var s summary
		require.NoError(t, json.Unmarshal([]byte(lastLine(stdout)), &s))
		require.Equal(t, 1, s.Restarts)
		require.True(t, s.Converged)
		require.Greater(t, s.Height, last.Height)
		require.Positive(t, s.TxsOnChain)
		last = s
	}
}

// TestInterruptedFaults: an interrupt ends the run in the middle of everything, and nothing is left behind.
func TestInterruptedFaults(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	out, status := newOutput(), -1
	var errs bytes.Buffer
	err := registry.Run(t.Context(), func(scoped context.Context, s *registry.Scope) error {
		s.Go("up", func(context.Context) error {
			status = execute(ctx, []string{"--nodes", "3", "--slot", "50ms", "--load", "40", "--kill-restart", "--partition", "--json"}, out, &errs)
			return nil
		})
		_, err := out.await(scoped, ` cut\n`)
		interrupt()
		return err
	})
	require.NoError(t, err)
	require.Equal(t, 0, status, errs.String())
	var s summary
	require.NoError(t, json.Unmarshal([]byte(lastLine(out.text.Load(t.Context()))), &s))
	require.Equal(t, 1, s.Restarts)
	require.Zero(t, s.Partitions+s.Leaks)
}
