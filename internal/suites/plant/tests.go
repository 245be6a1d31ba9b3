package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/internal/suites/plant/toggle"
)

// adapterModule is the one nested module that has listed checks.
const adapterModule = "interop/abci"

// test is a top-level test, and what it did with all checks enabled.
type test struct {
	Package string        `json:"package"`
	Name    string        `json:"name"`
	CPU     time.Duration `json:"cpu"`
	Wall    time.Duration `json:"wall"`
	Reaches []string      `json:"reaches"` // the checks that acted
}

func (t test) String() string { return t.Package + " " + t.Name }

// testRunner builds tests with some files replaced, and runs them one by one in the wide form.
type testRunner struct {
	dir      string // holds the overlay and the binaries
	overlay  string
	binaries map[string]string
}

func newTestRunner(dir string, files map[string]string) (*testRunner, error) {
	overlay, err := writeOverlay(dir, files)
	return &testRunner{dir, overlay, map[string]string{}}, err
}

// binary returns the path of a package's test binary, which it builds on first use.
func (r *testRunner) binary(pkg string) (string, error) {
	if binary, built := r.binaries[pkg]; built {
		return binary, nil
	}
	binary := filepath.Join(r.dir, fmt.Sprint(len(r.binaries), ".test"))
	compile := exec.Command("go", "-C", pkg, "test", "-c", "-vet=off", "-tags=wide", "-overlay", r.overlay, "-o", binary)
	if strings.HasPrefix(pkg, adapterModule) {
		workspace, err := r.workspace()
		if err != nil {
			return "", err
		}
		compile.Env = append(os.Environ(), "GOWORK="+workspace)
	}
	if out, err := compile.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", pkg, err, out)
	}
	r.binaries[pkg] = binary
	return binary, nil
}

// workspace returns a go.work file, with which the adapter shares the main module's compiled packages.
func (r *testRunner) workspace() (string, error) {
	file := filepath.Join(r.dir, "go.work")
	if _, err := os.Stat(file); err == nil {
		return file, nil
	}
	root, err := os.Getwd()
	if err != nil {
		return "", err
	}
	return file, exec.Command("go", "-C", r.dir, "work", "init", root, filepath.Join(root, adapterModule)).Run()
}

// run runs a test with further environment variables. The outcome is a finding if the test fails or hangs.
func (r *testRunner) run(t test, timeout time.Duration, env ...string) (outcome, error) {
	binary, err := r.binary(t.Package)
	if err != nil {
		return outcome{}, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout+time.Minute) // if the test cannot end itself
	defer cancel()
	run := exec.CommandContext(ctx, binary, "-test.failfast", "-test.timeout", timeout.String(), "-test.run", "^"+t.Name+"$")
	run.Dir = t.Package
	run.Env = slices.Concat(os.Environ(), env, []string{"SYNOD_WIDE=1", "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=1ms", "TMPDIR=" + r.dir})
	run.WaitDelay = time.Second
	out, err := run.CombinedOutput()
	if run.ProcessState == nil {
		return outcome{}, fmt.Errorf("%s: %w", t, err)
	}
	o := outcome{cpu: run.ProcessState.UserTime() + run.ProcessState.SystemTime()}
	if !run.ProcessState.Success() {
		o.found = true
		o.report = fmt.Sprintf("%s %s", t, regexp.MustCompile(`panic: .*|fatal error: .*`).Find(out))
	}
	return o, nil
}

// observe runs a test with all checks enabled. A test that fails reaches nothing.
func (r *testRunner) observe(t test, timeout time.Duration) (test, error) {
	log := filepath.Join(r.dir, "reached")
	if err := os.WriteFile(log, nil, 0o600); err != nil {
		return t, err
	}
	if _, err := r.binary(t.Package); err != nil {
		return t, err
	}
	start := time.Now()
	o, err := r.run(t, timeout, toggle.Log+"="+log)
	if err != nil {
		return t, err
	}
	t.CPU = o.cpu
	t.Wall = time.Since(start)
	if o.found {
		fmt.Fprintf(os.Stderr, "plant: %s fails with all checks enabled, and is left out\n", t)
		return t, nil
	}
	reached, err := os.ReadFile(log)
	t.Reaches = strings.FieldsFunc(string(reached), func(r rune) bool { return r == '\n' })
	return t, err
}

// listTests returns the tests, examples and fuzz targets in the directories that match.
func listTests(root string, directories *regexp.Regexp) (tests []test, _ error) {
	tree := os.DirFS(root)
	files, err := goFiles(tree, directories)
	if err != nil {
		return nil, err
	}
	declaration := regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\(`)
	for _, file := range files {
		source, err := fs.ReadFile(tree, file)
		if err != nil {
			return nil, err
		}
		for _, match := range declaration.FindAllSubmatch(source, -1) {
			if name := string(match[1]); name != "TestMain" && strings.HasSuffix(file, "_test.go") {
				tests = append(tests, test{Package: path.Dir(file), Name: name})
			}
		}
	}
	return tests, nil
}

// readObserved returns the tests in a file of JSON lines, by name. The file need not exist.
func readObserved(file string) (map[string]test, error) {
	observed := map[string]test{}
	raw, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range strings.Lines(string(raw)) {
		var t test
		if err := json.Unmarshal([]byte(line), &t); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		observed[t.String()] = t
	}
	return observed, nil
}

// tryTest runs the test that a bug names. If it fails, it must pass without the bug.
func (e effort) tryTest(b bug, files map[string]string) (outcome, error) {
	o, err := e.runTest(b, files)
	if err != nil || !o.found {
		return o, err
	}
	control, err := e.runTest(b, nil)
	if control.found {
		err = fmt.Errorf("%s: %s also fails without the bug", b.Name, b.Test)
	}
	return o, err
}

func (e effort) runTest(b bug, files map[string]string) (outcome, error) {
	dir, err := os.MkdirTemp("", "plant")
	if err != nil {
		return outcome{}, err
	}
	defer os.RemoveAll(dir)
	runner, err := newTestRunner(dir, files)
	if err != nil {
		return outcome{}, err
	}
	pkg, name, _ := strings.Cut(b.Test, " ")
	return runner.run(test{Package: pkg, Name: name}, e.timeout)
}
