package main

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/synodkit/synod/internal/suites/plant/toggle"
)

const observeTimeout = 10 * time.Minute

// survey disables one safety check at a time, and looks for a test that then fails.
type survey struct {
	files           *regexp.Regexp
	checked, tested regexp.Regexp // directories
	kinds           []string
	checkNames      regexp.Regexp
	testNames       regexp.Regexp
	sample          int
	seed            uint64
	budget          time.Duration
	observedFile    string
	harmlessFile    string
	list            bool
}

func surveyChecks(arguments []string, out io.Writer) error {
	var s survey
	flags := flag.NewFlagSet("checks", flag.ExitOnError)
	areaName := flags.String("area", "all", "the code to mutate: core, node or all")
	kinds := flags.String("kinds", "all", "the kinds of mutant, or their groups off, indirect and wrong, separated by commas")
	flags.TextVar(&s.checked, "in", regexp.MustCompile(""), "take only the checks in directories that match this regular expression")
	flags.TextVar(&s.checkNames, "run", regexp.MustCompile(""), "take only the checks whose lines in the list match")
	flags.TextVar(&s.tested, "packages", regexp.MustCompile(""), "run the tests in directories that match; by default those near the area")
	flags.TextVar(&s.testNames, "tests", regexp.MustCompile(""), "run only the tests whose names match")
	flags.IntVar(&s.sample, "sample", 0, "take this many checks; 0 takes all")
	flags.Uint64Var(&s.seed, "seed", 1, "of the sample")
	flags.DurationVar(&s.budget, "budget", 30*time.Second, "of CPU time for each check; 0 only reports which checks no test reaches")
	flags.StringVar(&s.observedFile, "observed", "", "a file that keeps what each test reaches, so that later surveys observe only new tests")
	flags.StringVar(&s.harmlessFile, "harmless", "internal/suites/plant/harmless.json", "the file of the mutants that are set aside")
	flags.BoolVar(&s.list, "list", false, "print the checks, and run nothing")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q; select checks with -in and -run", flags.Arg(0))
	}
	selected, err := areaOf(*areaName)
	if err != nil {
		return err
	}
	s.files = selected.files
	if s.tested.String() == "" {
		s.tested = *selected.tested
	}
	s.kinds, err = parseKinds(*kinds)
	if err != nil {
		return err
	}
	return s.run(out)
}

func (s *survey) run(out io.Writer) error {
	listed, err := listChecks(os.DirFS("."), s.files, &s.checked)
	if err != nil {
		return err
	}
	checks := slices.DeleteFunc(listed.checks, func(c check) bool {
		return !slices.Contains(s.kinds, c.kind) || !s.checkNames.MatchString(c.String())
	})
	if len(checks) == 0 {
		return errors.New("no check matches; run this in the root of the module")
	}
	setAside, err := readHarmless(os.DirFS("."), s.harmlessFile)
	if err != nil {
		return err
	}
	matching := len(checks)
	checks = slices.DeleteFunc(checks, func(c check) bool { return setAside[c.name] })
	if !s.list {
		fmt.Fprintf(out, "%d mutants match, of which %d are set aside as harmless.\n", matching, matching-len(checks))
	}
	checks = drawSample(checks, s.sample, s.seed)
	if s.list {
		for _, c := range checks {
			fmt.Fprintln(out, c)
		}
		return nil
	}
	dir, err := os.MkdirTemp("", "plant")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	runner, err := newTestRunner(dir, listed.switched)
	if err != nil {
		return err
	}
	tests, err := s.observe(runner, cmp.Or(s.observedFile, filepath.Join(dir, "observed")))
	if err != nil {
		return err
	}
	return s.score(out, checks, tests, runner.run)
}

// drawSample returns n of the checks. A check's rank depends only on its lot and the seed.
func drawSample(checks []check, n int, seed uint64) []check {
	if n <= 0 || n >= len(checks) {
		return checks
	}
	rank := func(c check) []byte {
		sum := sha256.Sum256(fmt.Append(nil, seed, c.lot))
		return sum[:]
	}
	slices.SortFunc(checks, func(a, b check) int { return bytes.Compare(rank(a), rank(b)) })
	return checks[:n]
}

// observe returns the selected tests with the checks that they reach. It runs those that the file lacks, and adds them.
func (s *survey) observe(runner *testRunner, file string) ([]test, error) {
	tests, err := listTests(".", &s.tested)
	if err != nil {
		return nil, err
	}
	tests = slices.DeleteFunc(tests, func(t test) bool { return !s.testNames.MatchString(t.Name) })
	observed, err := readObserved(file)
	if err != nil {
		return nil, err
	}
	additions, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	defer additions.Close()
	for i, t := range tests {
		if known, ok := observed[t.String()]; ok {
			tests[i] = known
			continue
		}
		if tests[i], err = runner.observe(t, observeTimeout); err != nil {
			return nil, err
		}
		if err := json.NewEncoder(additions).Encode(tests[i]); err != nil {
			return nil, err
		}
	}
	return tests, nil
}

type runFunc func(t test, timeout time.Duration, env ...string) (outcome, error)

func (s *survey) score(out io.Writer, checks []check, tests []test, run runFunc) error {
	counts := map[string]int{}
	for _, c := range checks {
		result, by, err := s.disable(c, testsOf(c, tests), run)
		if err != nil {
			return err
		}
		counts[result]++
		fmt.Fprintf(out, "%-9s %s\t%s\n", result, c, by)
	}
	fmt.Fprintf(out, "Score: %d of %d found; %d survive all tests that reach them, %d are undecided within the budget, and no test reaches %d.\n",
		counts["found"], len(checks), counts["SURVIVED"], counts["UNDECIDED"], counts["UNREACHED"])
	return nil
}

// testsOf returns the tests that reach a check: those of its own package first, and each kind by rising cost.
func testsOf(c check, tests []test) []test {
	reaching := slices.DeleteFunc(slices.Clone(tests), func(t test) bool { return !slices.Contains(t.Reaches, c.name) })
	cost := func(t test) time.Duration {
		if t.Package == path.Dir(c.file) {
			return t.CPU
		}
		return t.CPU + time.Second
	}
	slices.SortStableFunc(reaching, func(a, b test) int { return cmp.Compare(cost(a), cost(b)) })
	return reaching
}

// disable runs tests without a check, until one fails.
func (s *survey) disable(c check, tests []test, run runFunc) (result, by string, _ error) {
	if len(tests) == 0 {
		return "UNREACHED", "", nil
	}
	var spent time.Duration
	for _, t := range tests {
		if spent+t.CPU > s.budget {
			return "UNDECIDED", "", nil
		}
		o, err := runWithout(c, t, run)
		if err != nil || o.found {
			return "found", o.report, err
		}
		spent += o.cpu
	}
	return "SURVIVED", tests[0].String(), nil
}

// runWithout returns a finding if a test fails without a check, passes with it, and then fails again
// without it. A test that fails by chance seldom does all that.
func runWithout(c check, t test, run runFunc) (outcome, error) {
	timeout := 20*time.Second + 5*t.Wall
	off := toggle.Off + "=" + c.name
	first, err := run(t, timeout, off)
	if err != nil || !first.found {
		return first, err
	}
	control, err := run(t, timeout)
	if err != nil || control.found {
		return outcome{cpu: first.cpu}, err
	}
	return run(t, timeout, off)
}
