package main

import (
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/suites/plant/toggle"
)

func TestWhatCountsAsACheck(t *testing.T) {
	for body, want := range map[string][]string{
		`if n < 0 || n > 9 { return errors.New("x") }`:              {"refusal n < 0", "refusal n > 9"},
		`if err != nil || !ok { return fmt.Errorf("%w", err) }`:     {"refusal !ok"},
		`if a { return nil } else if b { return ErrFull }`:          {"refusal b"},
		`switch { case a, b: return ErrFull; case c: return nil }`:  {"refusal a", "refusal b"},
		`if err := p.Verify(); err != nil { return err }`:           {"verification err != nil"},
		`err := checkLink(); if err != nil { return err }`:          {"verification err != nil"},
		`for { if !key.Verify(m) { continue } }`:                    {"verification !key.Verify(m)"},
		`if len(raw) > bytesMax { return nil }`:                     {"bound len(raw) > bytesMax"},
		`db.Apply(batch, store.Durable); return file.Sync()`:        {"sync store.Durable", "sync file.Sync()"},
		`value, err := Sync(ctx, event)`:                            nil,
		`defer s.Release(1); unpin()`:                               {"release defer s.Release(1)", "release unpin()"},
		`if err := read(); err != nil { return fmt.Errorf("x") }`:   nil,
		`if errors.Is(err, io.EOF) { return ErrShort }`:             nil,
		`if n < 0 { panic(fmt.Errorf("x")) }; if ok { return nil }`: nil,
	} {
		got := mutantsOf(t, "off", "func f() error { "+body+" }")
		require.Equal(t, want, got, body)
	}
}

func TestSwitchesKeepTheSyntaxAndTheLines(t *testing.T) {
	listed, err := listChecks(os.DirFS("../../.."), regexp.MustCompile(""), regexp.MustCompile(`^(state|store/pebble|mempool)$`))
	require.NoError(t, err)
	require.NotEmpty(t, listed.switched)
	for file, text := range listed.switched {
		_, err := parser.ParseFile(token.NewFileSet(), file, text, 0)
		require.NoError(t, err)
		source, err := os.ReadFile(filepath.Join("../../..", file))
		require.NoError(t, err)
		require.Equal(t, strings.Count(string(source), "\n"), strings.Count(text, "\n"), file)
	}
}

func TestSampleDependsOnTheSeedAlone(t *testing.T) {
	var checks []check
	for i := range 100 {
		checks = append(checks, check{lot: fmt.Sprint(i)})
	}
	first := drawSample(slices.Clone(checks), 10, 1)
	require.Len(t, first, 10)
	slices.Reverse(checks)
	require.Equal(t, first, drawSample(slices.Clone(checks), 10, 1))
	require.NotEqual(t, first, drawSample(checks, 10, 2))
}

func TestBrokenAndFlakyTestsFindNothing(t *testing.T) {
	tests := []test{
		{Name: "cheap", Reaches: []string{"a"}},
		{Name: "costly", Reaches: []string{"b"}, CPU: time.Minute},
	}
	for _, failures := range [][]bool{{true, true}, {true, false, false}} {
		var out strings.Builder
		s := survey{budget: time.Second}
		run := func(test, time.Duration, ...string) (outcome, error) {
			o := outcome{found: failures[0]}
			failures = failures[1:]
			return o, nil
		}
		require.NoError(t, s.score(&out, []check{{name: "a"}, {name: "b"}}, tests, run))
		require.Contains(t, out.String(), "0 of 2 found; 1 survive all tests that reach them, 1 are undecided")
	}
}

func TestSurveyOfASmallModule(t *testing.T) {
	long.SkipUnlessWide(t)
	switches, err := filepath.Abs("toggle")
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	t.Setenv(toggle.Off, "")
	require.NoError(t, os.CopyFS("internal/suites/plant/toggle", os.DirFS(switches)))
	for file, text := range map[string]string{
		"go.mod":                              "module github.com/synodkit/synod\ngo 1.27\n",
		"internal/suites/plant/harmless.json": `[{"package": "state", "mutant": "comparison in larger: a > b", "reason": "Both are equal."}]`,
		"state/state.go": `package state
			import "errors"
			func admit(n int) error {
				if n < 0 || n == 5 || n > 9 {
					return errors.New("refused")
				}
				return nil
			}
			func budget(n int) int { return min(n, 9) }
			func larger(a, b int) int {
				if a > b {
					return a
				}
				return b
			}`,
		"state/awkward.go": awkwardSource,
		"state/state_test.go": "package state\nimport `testing`\n" +
			"func TestStrict(t *testing.T) { if admit(-1) == nil { t.Fail() } }\n" +
			"func TestLax(t *testing.T) { admit(5); admit(0) }\n" +
			"func TestBudget(t *testing.T) { if budget(10) != 9 { t.Fail() } }\n",
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	var out strings.Builder
	require.NoError(t, surveyChecks([]string{"-kinds", "off", "-run", "^state/state.go"}, &out))
	require.Regexp(t, `found .*n < 0\tstate TestStrict ?\nSURVIVED .*n == 5.*\nUNREACHED .*n > 9.*\nScore: 1 of 3`, out.String())
	out.Reset()
	require.NoError(t, surveyChecks([]string{"-kinds", "wrong", "-run", "^state/state.go"}, &out))
	require.Regexp(t, `^4 mutants match, of which 1 are set aside.*\nSURVIVED .*n < 0.*\nUNREACHED .*n > 9.*\nfound .*without 9\tstate TestBudget ?\nScore: 1 of 3`, out.String())
}
