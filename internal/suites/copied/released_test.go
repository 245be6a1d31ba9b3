package copied

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/breakstest"
	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
)

var (
	releasedTree = flag.String("tree", "", "the source tree of the newest release")
	releasedDir  = flag.String("released", "", "the directory of the release's synod")
	extractor    = flag.String("examples", "", "the program of .ci/tools/examples")
	source       = recordingtest.Flags(flag.CommandLine)
)

// These are the ways in which the list of breaks names a program.
const (
	examplesOf = "Examples "
	copyOf     = "copy "
	project    = "project"
)

// needRelease returns the list of the release's breaks.
func needRelease(t *testing.T) breakstest.List {
	if *releasedTree == "" {
		t.Skip("needs the newest release: run bash .ci/compat recorded examples copies")
	}
	return breakstest.Load(t)
}

// attempt carries out some steps on a fresh copy of a program, and returns why it then does not work.
type attempt func(steps breakstest.List) error

func requireRepaired(t *testing.T, steps breakstest.List, try attempt) {
	t.Helper()
	require.NoError(t, try(steps), "this break has no line in %s that repairs it", breakstest.File)
}

func requireEachNeeded(t *testing.T, steps breakstest.List, try attempt) {
	t.Helper()
	for i, step := range steps {
		others := slices.Delete(slices.Clone(steps), i, i+1)
		assert.Error(t, try(others), "%s works without this line of %s: %s", step.What, breakstest.File, step.Repair)
	}
}

// repair runs the commands of some steps in dir.
func (m module) repair(dir string, steps ...breakstest.Break) error {
	for _, step := range steps {
		cmd := exec.CommandContext(m.t.Context(), "bash", "-ec", step.Repair)
		cmd.Dir = dir
		cmd.Env = environment(m.workspace)
		if err := outcome(cmd); err != nil {
			return err
		}
	}
	return nil
}

// A line about an unknown program would never be tried.
func TestReleasedBreaksHaveSteps(t *testing.T) {
	list := needRelease(t)
	manual, err := os.ReadFile(filepath.Join("../../..", breakstest.Manual))
	require.NoError(t, err)
	unwrapped := strings.Join(strings.Fields(string(manual)), " ")
	known := []string{project}
	for _, name := range copyable(t, *releasedTree) {
		known = append(known, copyOf+name)
	}
	for _, b := range list {
		checkedElsewhere := strings.HasPrefix(b.What, examplesOf) || strings.HasPrefix(b.What, breakstest.Names)
		assert.True(t, checkedElsewhere || slices.Contains(known, b.What), "%q is none of the programs %q", b.What, known)
		assert.True(t, strings.Contains(unwrapped, b.Words), "%s lacks the step for %s, with the words %q", breakstest.Manual, b.What, b.Words)
	}
}

// All Examples run as one program. Only the directories with breaks also run alone.
func TestReleasedExamples(t *testing.T) {
	steps := slices.DeleteFunc(needRelease(t), func(b breakstest.Break) bool { return !strings.HasPrefix(b.What, examplesOf) })
	requireRepaired(t, steps, func(steps breakstest.List) error { return tryExamples(t, steps, "") })

	done := map[string]bool{}
	for _, step := range steps {
		if done[step.What] {
			continue
		}
		done[step.What] = true
		dir := strings.TrimPrefix(step.What, examplesOf)
		requireEachNeeded(t, steps.Of(step.What), func(steps breakstest.List) error { return tryExamples(t, steps, dir) })
	}
}

// tryExamples runs the release's Examples on today's code: those of one directory, or all if only is empty.
func tryExamples(t *testing.T, steps breakstest.List, only string) error {
	m := newModule(t)
	m.workspace = "off"
	require.NoError(t, os.CopyFS(filepath.Join(m.dir, only), os.DirFS(filepath.Join(*releasedTree, only))))
	for _, step := range steps {
		if err := m.repair(filepath.Join(m.dir, strings.TrimPrefix(step.What, examplesOf)), step); err != nil {
			return err
		}
	}
	out := t.TempDir()
	report, err := exec.CommandContext(t.Context(), *extractor, synod, m.dir, m.clone, out, only).CombinedOutput()
	require.NoError(t, err, "%s", report)
	t.Logf("%s", report)
	return outcome(m.command("-C", m.clone, "run", "-overlay", filepath.Join(out, "overlay.json"), "./released", "-test.timeout", "5m"))
}

func TestReleasedCopies(t *testing.T) {
	list := needRelease(t)
	for _, name := range copyable(t, *releasedTree) {
		t.Run(name, func(t *testing.T) {
			try := func(steps breakstest.List) error {
				m := newModule(t)
				m.source = *releasedTree
				dir := m.install(name)
				if err := m.repair(dir, steps...); err != nil {
					return err
				}
				return m.testCopy(name)
			}
			requireRepaired(t, list.Of(copyOf+name), try)
			requireEachNeeded(t, list.Of(copyOf+name), try)
		})
	}
}

// The project's own tests compare version 1 with the record that the release has made of it.
func TestReleasedProject(t *testing.T) {
	steps := needRelease(t).Of(project)
	site, _ := recordingtest.Written(t, source, 0, func(site recordingtest.Site) any {
		writeFrozenProject(t, filepath.Join(site.Dir, project))
		return nil
	})
	try := func(steps breakstest.List) error {
		m := newModule(t)
		recordingtest.Copy(t, filepath.Join(site.Dir, project), m.dir)
		m.joinWorkspace()
		if err := m.repair(m.dir, steps...); err != nil {
			return err
		}
		return m.test("./...")
	}
	requireRepaired(t, steps, try)
	requireEachNeeded(t, steps, try)
}

// writeFrozenProject follows the README of the release's project.
func writeFrozenProject(t *testing.T, dir string) {
	require.NoError(t, outcome(exec.CommandContext(t.Context(), filepath.Join(*releasedDir, "synod"), "new", dir, "--synod", *releasedTree)))
	m := newModule(t)
	m.clone = *releasedTree
	m.dir = dir
	m.run("mod", "edit", "-dropreplace", synod, "-droprequire", synod) // they name a temporary directory
	m.joinWorkspace()
	require.NoError(t, m.test("./ledger/v1", "-run", "TestVersion", "-freeze"))
	require.FileExists(t, filepath.Join(dir, "ledger", "v1.sum"))
}
