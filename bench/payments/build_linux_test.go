package payments

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const (
	root    = "../.."
	release = "583c9f43" // v0.9.0
)

var (
	currentFlag  = flag.String("current", "", "cmd/synod of this tree (default: build it)")
	releasedFlag = flag.String("released", "", "cmd/synod of v0.9.0 (default: build it from git)")
)

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// run returns the output of a command that must succeed.
func run(b *testing.B, dir, program string, args ...string) string {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), program, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOWORK=off")
	var diagnostics strings.Builder
	cmd.Stderr = &diagnostics
	out, err := cmd.Output()
	if err != nil {
		b.Fatalf("%v: %v\n%s", cmd, err, &diagnostics)
	}
	return string(out)
}

func currentProgram(b *testing.B) string {
	if *currentFlag != "" {
		return *currentFlag
	}
	program := filepath.Join(b.TempDir(), "synod")
	run(b, root, "go", "build", "-o", program, "./cmd/synod")
	return program
}

func releasedProgram(b *testing.B) string {
	if *releasedFlag != "" {
		return *releasedFlag
	}
	dir := b.TempDir()
	run(b, root, "git", "archive", "-o", filepath.Join(dir, "source.tar"), release)
	run(b, dir, "tar", "-xf", "source.tar")

	program := filepath.Join(dir, "synod")
	run(b, dir, "go", "build", "-o", program, "./cmd/synod")
	return program
}
