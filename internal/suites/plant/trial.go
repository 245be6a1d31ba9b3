package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// program checks one protocol, and links no other. Its exit status is statusFound for a counterexample.
const program = `package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule/explore"
	"github.com/synodkit/synod/internal/harness/verdict"

	protocol "github.com/synodkit/synod/consensus/%s"
)

func main() {
	ctx, cancel := context.WithTimeout(verdict.WithoutMutants(context.Background()), %d)
	defer cancel()
	err := %s.Check(ctx, os.Stdout, host.CheckOptions{Seeds: %d, Network: %q})
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, err)
	_, violated := errors.AsType[*explore.Violation](err)
	if !violated && (errors.Is(err, ctx.Err()) || errors.Is(err, assure.ErrSpec) || errors.Is(err, explore.ErrNotAssured)) {
		os.Exit(1)
	}
	os.Exit(%d)
}
`

const statusFound = 3

// effort is how a protocol is checked.
type effort struct {
	seeds   int
	network string
	timeout time.Duration
}

// outcome is the result of one check.
type outcome struct {
	found  bool
	report string // empty if the check has passed
	cpu    time.Duration
}

// try builds and runs the check of a protocol with a bug.
func (e effort) try(b bug) (outcome, error) {
	files, err := b.apply(".")
	if err != nil {
		return outcome{}, err
	}
	if b.Subject != "" {
		return e.tryLifecycle(b, files)
	}
	if b.Test != "" {
		return e.tryTest(b, files)
	}
	pkg, suite := b.Protocol, "assure.Of(protocol.Spec())"
	if _, err := os.Stat(filepath.Join("consensus", pkg, "assure")); err == nil {
		pkg, suite = pkg+"/assure", "protocol.Suite()"
	}
	files["internal/suites/plant/check/main.go"] = fmt.Sprintf(program, pkg, e.timeout, suite, e.seeds, e.network, statusFound)
	dir, err := os.MkdirTemp("", "plant")
	if err != nil {
		return outcome{}, err
	}
	defer os.RemoveAll(dir)
	binary, err := build(dir, "./internal/suites/plant/check", files)
	if err != nil {
		return outcome{}, fmt.Errorf("%s: %w", b.Name, err)
	}
	var report strings.Builder
	check := exec.Command(binary)
	check.Stderr, check.Env = &report, append([]string{"GOGC=400"}, os.Environ()...)
	if err := check.Run(); err != nil && report.Len() == 0 {
		return outcome{}, fmt.Errorf("%s: %w", b.Name, err)
	}
	s := check.ProcessState
	return outcome{s.ExitCode() == statusFound, report.String(), s.UserTime() + s.SystemTime()}, nil
}

// build compiles a command with some files replaced, and returns the path of the program in dir.
func build(dir, command string, files map[string]string) (string, error) {
	overlay, err := writeOverlay(dir, files)
	if err != nil {
		return "", err
	}
	binary := filepath.Join(dir, "check.exe")
	if out, err := exec.Command("go", "build", "-overlay", overlay, "-o", binary, command).CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return binary, nil
}

func writeOverlay(dir string, files map[string]string) (path string, err error) {
	replace := map[string]string{}
	for name, text := range files {
		original, errPath := filepath.Abs(name)
		replace[original] = filepath.Join(dir, fmt.Sprint(len(replace), ".go"))
		err = errors.Join(err, errPath, os.WriteFile(replace[original], []byte(text), 0o600))
	}
	raw, errEncode := json.Marshal(struct{ Replace map[string]string }{replace})
	path = filepath.Join(dir, "overlay.json")
	return path, errors.Join(err, errEncode, os.WriteFile(path, raw, 0o600))
}
