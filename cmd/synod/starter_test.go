package main

import (
	"go/format"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNewCopiesTheWholeStarter(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "Bob's Gold")
	out := run(t, program(), "new", dir)
	require.Contains(t, out, `Bob'\''s Gold'`+"\n")
	require.NoError(t, fs.WalkDir(os.DirFS("starter"), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, strings.TrimPrefix(path, "internal/")))
		require.NoError(t, err)
		require.NotContains(t, strings.ToLower(string(content)), "starter")
		require.NotContains(t, string(content), "/internal/")
		if filepath.Ext(path) == ".go" {
			formatted, err := format.Source(content)
			require.NoError(t, err)
			require.Equal(t, string(formatted), string(content))
		}
		return nil
	}))
	readme, err := os.ReadFile(filepath.Join(dir, "README.md"))
	require.NoError(t, err)
	for _, step := range []string{"go mod tidy", "go test ./...", "go build -o bob-s-gold .", "./bob-s-gold up --data-dir synod-bob-s-gold"} {
		require.Contains(t, out, step)
		require.Contains(t, string(readme), step)
	}
	require.NotContains(t, run(t, plain(), "--help"), "\n  new ")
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
	_, local, _ := strings.Cut(help, "Local Network Commands:")
	local, _, _ = strings.Cut(local, "\n\n")
	require.Contains(t, local, "\n  new ", "a newcomer looks for it beside up")
	require.Contains(t, run(t, program(), "completion bash"), "complete -o default")
	require.Contains(t, run(t, program(), "up --help"), "--until-block")
}
