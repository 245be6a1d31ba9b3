package main

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/analysis/analysistest"
)

// The fixture has violations both before and after its unused suppression comments.
func TestUnusedSuppressionsAreReportedInSourceOrder(t *testing.T) {
	var lines []int
	for _, result := range analysistest.Run(t, analysistest.TestData(), New(), "rules/excuse") {
		for _, d := range result.Diagnostics {
			lines = append(lines, result.Pass.Fset.Position(d.Pos).Line)
		}
	}
	require.NotEmpty(t, lines)
	require.IsNonDecreasing(t, lines)
}
