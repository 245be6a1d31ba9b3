//go:build wide

package upgrade

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
)

// The check of a recorded network fails if one store is damaged, although its peers have all blocks.
func TestStoredDamageIsNoticed(t *testing.T) {
	r := needRelease(t)
	if source.From == "" {
		t.Skip("needs recordings")
	}
	victim := "TestStoredNetwork/tendermint/plain/mixed"
	if r.sparse {
		victim = "TestStoredNetwork/tendermint/staking/mixed"
	}
	from := t.TempDir()
	recordingtest.Copy(t, filepath.Join(source.From, victim), filepath.Join(from, victim))
	logs, err := filepath.Glob(filepath.Join(from, victim, "network", "node1", "db", "[0-9]*.[lw][oa][gl]")) // .log up to v0.9.0, then .wal
	require.NoError(t, err)
	require.NotEmpty(t, logs)
	for _, path := range logs {
		content := []byte(readFile(t, path))
		for i := 1000; i < len(content); i += 1000 {
			content[i] ^= 1
		}
		writeFile(t, path, string(content))
	}
	out, err := command(t, os.Args[0], "-test.run", victim, "-release", *commit, "-current", *currentDir, "-from", from).CombinedOutput()
	require.Error(t, err, "%s", out)
	require.Regexp(t, "node1 has ended|blocks of node1", string(out))
}
