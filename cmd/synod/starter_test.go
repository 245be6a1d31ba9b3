package main

import (
	"go/format"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
)

func TestNewCopiesTheWholeStarter(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "Bob's Gold")
	out := run(t, program(), "new", dir)
	require.Contains(t, out, `Bob'\''s Gold'`+"\n")
	entries, err := os.ReadDir("starter")
	require.NoError(t, err)
	for _, entry := range entries {
		content, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		require.NoError(t, err)
		require.NotContains(t, strings.ToLower(string(content)), "starter")
		if filepath.Ext(entry.Name()) == ".go" {
			formatted, err := format.Source(content)
			require.NoError(t, err)
			require.Equal(t, string(formatted), string(content))
		}
	}
	readme, err := os.ReadFile(filepath.Join(dir, "README.md"))
	require.NoError(t, err)
	for _, step := range []string{"go mod tidy", "go test ./...", "go build -o bob-s-gold .", "./bob-s-gold up --data-dir synod-bob-s-gold"} {
		require.Contains(t, out, step)
		require.Contains(t, string(readme), step)
	}
	require.NotContains(t, run(t, plain(), "--help"), "\n  new ")
}

// A workspace stands in for go mod tidy, which would need the network.
func TestNewProjectPassesItsTests(t *testing.T) {
	long.SkipUnlessWide(t)
	clone, err := filepath.Abs("../..")
	require.NoError(t, err)
	workspace := t.TempDir()
	dir := filepath.Join(workspace, "my chain")
	run(t, program(), "new", dir)
	for _, args := range [][]string{{"-C", workspace, "work", "init", clone, dir}, {"-C", dir, "test", "."}} {
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Env = append(os.Environ(), "GOWORK="+filepath.Join(workspace, "go.work"))
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
}

func TestHelpFitsOnTwoScreens(t *testing.T) {
	const columns, rowsMax = 80, 2 * 24
	help := run(t, program(), "--help")
	rows := 0
	for line := range strings.SplitSeq(strings.TrimSuffix(help, "\n"), "\n") {
		rows += 1 + max(len(line)-1, 0)/columns
	}
	require.LessOrEqual(t, rows, rowsMax, help)
	for _, command := range []string{"up", "new", "settings", "completion"} {
		require.Contains(t, help, "\n  "+command+" ")
	}
	require.Contains(t, run(t, program(), "completion bash"), "complete -o default")
	require.Contains(t, run(t, program(), "up --help"), "--until-block")
	require.Contains(t, run(t, plain(), "--help"), "--until-block")
}
