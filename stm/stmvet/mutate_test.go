package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/analysis/analysistest"

	"github.com/synodkit/synod/internal/long"
)

func TestFixesCompileAndLeaveNothingToReport(t *testing.T) {
	long.SkipUnlessWide(t)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(analysistest.TestData())))
	bad := filepath.Join(dir, "src", "rules", "mutate", "bad.go")
	analysistest.RunWithSuggestedFixes(t, dir, New(), "rules/mutate")

	fixed, err := os.ReadFile(bad + ".golden")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(bad, regexp.MustCompile(`// want .*`).ReplaceAll(fixed, nil), 0o600))
	analysistest.Run(t, dir, New(), "rules/mutate")
}

func TestNoFixLosesOrUndoesAWrite(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, result := range analysistest.Run(t, analysistest.TestData(), New(), "rules/alias") {
		for _, d := range result.Diagnostics {
			require.Empty(t, d.SuggestedFixes, d.Message)
		}
	}
}
