package main

import (
	"fmt"
	"go/parser"
	"go/token"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestEveryBugStillApplies(t *testing.T) {
	bugs, err := selectBugs("bugs.json", "")
	require.NoError(t, err)
	reverts, err := selectBugs("reverts.json", "")
	require.NoError(t, err)
	for _, b := range append(bugs, reverts...) {
		t.Run(b.Name, func(t *testing.T) {
			require.DirExists(t, "../../../consensus/"+b.Protocol)
			if b.Test != "" {
				requireTestExists(t, b.Test)
			}
			files, err := b.apply("../../..")
			require.NoError(t, err)
			require.NotEmpty(t, files)
			for name, text := range files {
				_, err := parser.ParseFile(token.NewFileSet(), name, text, 0)
				require.NoError(t, err)
			}
		})
	}
}

func TestRefusals(t *testing.T) {
	_, err := selectBugs("bugs.json", "misspelt")
	require.ErrorContains(t, err, "no bug")
	for _, old := range []string{"no such text", "func "} {
		_, err = bug{Edits: []edit{{File: "bugs.go", Old: old}}}.apply(".")
		require.ErrorContains(t, err, "instead of once")
	}
}

func TestScore(t *testing.T) {
	var out strings.Builder
	outcomes := map[string]outcome{"a": {found: true}, "b": {report: "out of time"}, "d": {found: true}}
	s := scorer{out: &out, control: true, try: func(b bug) (outcome, error) { return outcomes[b.Name], nil }}
	require.EqualError(t, s.score([]bug{{Name: "a"}, {Name: "b"}, {Name: "c", Harmless: "x"}, {Name: "d", Harmless: "x"}}), "unexpected results for b, d")
	require.Contains(t, out.String(), "Score: 1 of 2 harmful bugs found; 2 more")

	s.out, outcomes["p without a bug"] = io.Discard, outcome{found: true, report: "a fork"}
	require.ErrorContains(t, s.score([]bug{{Name: "a", Protocol: "p"}}), "does not pass: a fork")
}

func TestFirstFailure(t *testing.T) {
	const failure = "FAIL a/b, seed 3:\n 1s  a crash\nError: progress: none\nReplay it with:\n  go run . --subject a/b --seed %d\n\n"
	replay, objection, found := firstFailure(fmt.Sprintf(failure+failure, 3, 4))
	require.Equal(t, []any{"--subject a/b --seed 3", "progress: none", true}, []any{replay, objection, found})
	_, _, found = firstFailure("PASS: 3 runs")
	require.False(t, found)
}

func requireTestExists(t *testing.T, name string) {
	pkg, function, _ := strings.Cut(name, " ")
	tests, err := listTests("../../..", regexp.MustCompile("^"+pkg+"$"))
	require.NoError(t, err)
	require.Contains(t, tests, test{Package: pkg, Name: function})
}
