package main

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/analysis/analysistest"

	"github.com/synodkit/synod/internal/long"
)

func TestOnlyAnAppendThatIsSetAtOnceIsFixed(t *testing.T) {
	long.SkipUnlessWide(t)
	analysistest.RunWithSuggestedFixes(t, analysistest.TestData(), New(), "rules/mutate")
}

func TestNoFixLosesOrUndoesAWrite(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, result := range analysistest.Run(t, analysistest.TestData(), New(), "rules/alias") {
		for _, d := range result.Diagnostics {
			require.Empty(t, d.SuggestedFixes, d.Message)
		}
	}
}
