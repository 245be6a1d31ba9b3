package copied

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
)

// The bug, the lines of the report and the command that replays it are read from the guide.
func TestQuorumGuideShowsTheReportOfItsBug(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	m := newModule(t)
	guide, err := os.ReadFile(filepath.Join(m.clone, "docs/guides/write-a-quorum-protocol.md"))
	require.NoError(t, err)
	find := func(pattern string) []string {
		match := regexp.MustCompile(pattern).FindStringSubmatch(string(guide))
		require.NotNil(t, match, "the guide has nothing that matches %s", pattern)
		return match[1:]
	}
	bug := find("In `(\\S+)`, change `(.+?)` to `(.+?)`")
	excerpt := find("(?s)```text\n(.*?)\n```")[0]
	replay := find("```sh\nSIM_REPLAY='(.+?)' go test -run '(.+?)' (\\S+)\n")

	m.run("mod", "init", outside)
	m.joinWorkspace()
	m.copyExample("abd", filepath.Join(m.dir, "abd"))
	require.NoError(t, os.Remove(filepath.Join(m.dir, "abd/example_test.go"))) // the guide adds it later
	require.NoError(t, os.Remove(filepath.Join(m.dir, "abd/abd_test.go")))     // the guide does not copy it
	m.replaceOnce(bug[0], bug[1], bug[2])

	requireLines(t, m.failedTest("./abd"), excerpt)

	t.Setenv("SIM_REPLAY", replay[0])
	t.Setenv("SIM_VIEW", "fail.html")
	require.Contains(t, m.failedTest("-run", replay[1], replay[2]), "no single copy could have answered so")
	require.FileExists(t, filepath.Join(m.dir, "abd/fail.html"))
}

func (m module) replaceOnce(file, from, to string) {
	path := filepath.Join(m.dir, file)
	source, err := os.ReadFile(path)
	require.NoError(m.t, err)
	require.Equal(m.t, 1, strings.Count(string(source), from), "%s in %s", from, file)
	require.NoError(m.t, os.WriteFile(path, []byte(strings.Replace(string(source), from, to, 1)), 0o644))
}

// failedTest returns the output of a test that must fail.
func (m module) failedTest(args ...string) string {
	out, err := m.command(append([]string{"test", "-vet=off", "-ldflags=-s", "-tags="}, args...)...).CombinedOutput()
	require.Error(m.t, err, "go test %v passes:\n%s", args, out)
	return string(out)
}

// requireLines requires the lines of an excerpt in a report, in their order. "..." stands for
// other lines, or for the rest of one.
func requireLines(t *testing.T, report, excerpt string) {
	rest := report
	for line := range strings.Lines(excerpt) {
		want, shortened := strings.CutSuffix(strings.TrimSpace(line), "...")
		if !shortened {
			want += "\n"
		}
		var found bool
		_, rest, found = strings.Cut(rest, want)
		require.True(t, found, "the guide's line %q is missing or out of order in:\n%s", line, report)
	}
}
