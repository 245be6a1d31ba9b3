package secretstest

import (
	"os/exec"
	"strings"
	"testing"
)

// Staged returns the files that "git add ." would stage in a new repository at dir, as sorted paths with slashes.
// It writes nothing to dir, and the user's global rules do not count.
func Staged(t testing.TB, dir string) []string {
	t.Helper()
	repository := t.TempDir()
	git := func(args ...string) string {
		cmd := exec.CommandContext(t.Context(), "git", append([]string{"--git-dir", repository, "--work-tree", "."}, args...)...)
		cmd.Dir, cmd.Stderr = dir, t.Output()
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("git %s: %v", args[0], err)
		}
		return string(out)
	}
	git("init", "--quiet", "--initial-branch", "main")
	list := git("ls-files", "--others", "--exclude-per-directory", ".gitignore", "-z")
	return strings.FieldsFunc(list, func(r rune) bool { return r == 0 })
}
