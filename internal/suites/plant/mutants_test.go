package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

// awkwardSource has the constructs that a careless switch keeps from compiling. TestSurveyOfASmallModule builds it.
const awkwardSource = `package state
import ("errors"; "math"; "time")
type flag bool
const width = min(4, 8)
var ErrKind = errors.New("kind")
func checkAge(time.Duration) error { return nil }
func constants(n uint, d time.Duration) (time.Duration, flag) {
	const fits = width < len([8]byte{})
	var cells [max(width, len([2]int{}))]byte
	if math.MaxUint64 > width && fits && d > 1e3 && d < 1<<n {
		return min(width, math.MaxInt8) * max(1<<3, 2), len(cells) >= int(n)
	}
	return min(max(d, 0), time.Second, 1<<n), max(n,
		1,
	)<
		2
}
func generic[T ~int8 | ~float64](a, b T) bool { return min(a, 1) <= b == (b > 0) }
func shadowed(min func(a, b []int) bool, max int) bool { return min(nil, nil) && max > 0 }
func last(kind int, d time.Duration) (int, error) {
	if checkAge(d) != nil { return 0, ErrKind }
	if d < 0 { return 0, nil }
	switch kind {
	case 0:
		if d > 0 { return 1, nil } else { return 0, ErrKind }
	default:
		return 0, ErrKind
	}
}`

func checksOf(t *testing.T, declarations string) []check {
	t.Helper()
	tree := fstest.MapFS{"p/p.go": {Data: []byte("package p\n" + declarations)}}
	listed, err := listChecks(tree, regexp.MustCompile(""), regexp.MustCompile(""))
	require.NoError(t, err)
	return listed.checks
}

// mutantsOf returns the kind and the text of each mutant of some kinds.
func mutantsOf(t *testing.T, kinds, declarations string) (mutants []string) {
	t.Helper()
	selected, err := parseKinds(kinds)
	require.NoError(t, err)
	for _, c := range checksOf(t, declarations) {
		if slices.Contains(selected, c.kind) {
			_, text, _ := strings.Cut(c.name, ": ")
			mutants = append(mutants, c.kind+" "+text)
		}
	}
	return mutants
}

func TestIndirectRefusals(t *testing.T) {
	for body, want := range map[string][]string{
		`if a && b { keep() } else { return ErrFull }`:                      {"else a", "else b"},
		`if a { return nil }; return ErrFull`:                               {"drop a", "else a"},
		`if err == nil { keep() } else { return fmt.Errorf("x") }`:          nil,
		`if a { return ErrFull } else { return ErrEmpty }`:                  nil,
		`switch k { case 1: return ErrFull }; return nil`:                   {"case return ErrFull"},
		`switch k.(type) { case int: return nil; default: return ErrKind }`: {"case ErrKind"},
		`switch { case a: return ErrFull; default: err = ErrKind }`:         {"case err = ErrKind"},
		`select { case <-c: default: return ErrFull }`:                      {"case ErrFull"},
		`run(func() verdict { switch k { default: return reject } })`:       nil,
		`for { if seen[x] || old { continue } }`:                            {"drop seen[x]", "drop old"},
		`if done { return finish() }; if err != nil { return nil }`:         nil,
	} {
		require.Equal(t, want, mutantsOf(t, "indirect", "func f() error { "+body+" }"), body)
	}
}

func TestWrongChecks(t *testing.T) {
	for body, want := range map[string][]string{
		`use(a < b, a >= 1, a == b)`:                     {"comparison a < b", "comparison a >= 1"},
		`use(min(a, b))`:                                 {"clamp min(a, b) without a", "clamp min(a, b) without b"},
		`use(max(a, limit))`:                             {"clamp max(a, limit) without limit"},
		`limit := a; use(max(limit, 1))`:                 {"clamp max(limit, 1) without 1"},
		`use(limit < 2, min(limit, math.MaxInt, 1<<a))`:  nil,
		`min := choose; use(min(a, b))`:                  nil,
		`if !key.Verify(m) { return }`:                   {"inversion !key.Verify(m)"},
		`if _, err := check(m); err != nil { return }`:   {"inversion err != nil"},
		`if strict { if verify(m) != nil { return } }`:   {"inversion strict", "inversion verify(m) != nil"},
		`if err := cmp.Or(check(m), e); err != nil {}`:   {"inversion err != nil"},
		`if err := checkPointers(m); err != nil {}`:      {"inversion err != nil"},
		`ok := check(m); if other { use(ok) }`:           nil,
		`if err := checkpoint(m); err != nil { return }`: nil,
	} {
		require.Equal(t, want, mutantsOf(t, "wrong", "const limit = 9\nfunc f(a, b int) { "+body+" }"), body)
	}
}

func TestNamesSurviveUnrelatedEdits(t *testing.T) {
	const method = "func (q *queue[T]) full(n int) bool { return n > 9 }"
	const other = "func (s stack) full(n int) bool { return n > 9 }\n"
	const name = "p comparison in queue.full: n > 9"
	require.Equal(t, name, checksOf(t, method)[0].name)
	require.Equal(t, name, checksOf(t, other+method)[1].name)
}

func TestHarmlessMutantsExistAndHaveReasons(t *testing.T) {
	root := os.DirFS("../../..")
	_, err := readHarmless(root, "harmless.json")
	require.NoError(t, err)

	tree := fstest.MapFS{"p/p.go": {Data: []byte("package p\nfunc f(n int) bool { return n > 9 }")}}
	read := func(mutant, reason string) (map[string]bool, error) {
		file := filepath.Join(t.TempDir(), "harmless.json")
		entries := `[{"package": "p", "mutant": "` + mutant + `", "reason": "` + reason + `"}]`
		require.NoError(t, os.WriteFile(file, []byte(entries), 0o600))
		return readHarmless(tree, file)
	}
	names, err := read("comparison in f: n > 9", "It is never 9.")
	require.NoError(t, err)
	require.Equal(t, map[string]bool{"p comparison in f: n > 9": true}, names)
	_, err = read("comparison in f: n > 8", "It is never 8.")
	require.ErrorContains(t, err, "has no mutant")
	_, err = read("comparison in f: n > 9", "")
	require.ErrorContains(t, err, "has no reason")
}

func TestCoreHasTheBudgetOfATransaction(t *testing.T) {
	core, err := areaOf("core")
	require.NoError(t, err)
	listed, err := listChecks(os.DirFS("../../.."), core.files, regexp.MustCompile(`^node/kvledger$`))
	require.NoError(t, err)
	const name = "node/kvledger clamp in rules.budgetOf: min(r.budget, int64(x.budget)) without r.budget"
	require.True(t, slices.ContainsFunc(listed.checks, func(c check) bool { return c.name == name }))
}

func TestUnknownKindsAndAreasAreRefused(t *testing.T) {
	require.ErrorContains(t, surveyChecks([]string{"-kinds", "off,clamps"}, nil), `unknown kind "clamps"`)
	require.ErrorContains(t, surveyChecks([]string{"-area", "stm"}, nil), `unknown area "stm"`)
}
