package copied

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
)

const (
	synod   = "github.com/synodkit/synod"
	outside = "example.com/myapp"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestInvitedFoldersWorkWhenCopied(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	for _, name := range copyable(t, "../../..") {
		t.Run(name, func(t *testing.T) {
			m := newModule(t)
			m.install(name)
			require.NoError(t, m.testCopy(name))
		})
	}
}

// copyable returns the greeter, and the folders that a tree's examples/README.md invites users to copy.
func copyable(t *testing.T, tree string) (names []string) {
	readme, err := os.ReadFile(filepath.Join(tree, "examples/README.md"))
	require.NoError(t, err)
	list := regexp.MustCompile("(?m)^These folders work .*$").Find(readme)
	for _, match := range regexp.MustCompile("`(\\w+)`").FindAllSubmatch(list, -1) {
		names = append(names, string(match[1]))
	}
	require.NotEmpty(t, names, "examples/README.md lists no folders to copy")
	return append(names, "greeter")
}

// module is a user's directory, outside the clone.
type module struct {
	t                     *testing.T
	clone, dir, workspace string
	source                string // the tree from which the user copies
}

func newModule(t *testing.T) module {
	clone, err := filepath.Abs("../../..")
	require.NoError(t, err)
	return module{t: t, clone: clone, source: clone, dir: t.TempDir(), workspace: filepath.Join(t.TempDir(), "go.work")}
}

// install fills the module as the manual says, and returns the directory of the copy.
func (m module) install(name string) (dir string) {
	dir = m.dir
	switch name {
	case "greeter": // docs/guides/write-a-protocol.md
		m.run("mod", "init", outside)
		text, err := os.ReadFile(filepath.Join(m.source, "p2p/machine/example_test.go"))
		require.NoError(m.t, err)
		require.NoError(m.t, os.WriteFile(filepath.Join(dir, "example_test.go"), text, 0o644))
	case "simplex": // docs/guides/write-a-consensus-protocol.md
		m.copyExample(name, dir)
		require.NoError(m.t, os.Remove(filepath.Join(dir, "released_test.go")))
		require.NoError(m.t, os.RemoveAll(filepath.Join(dir, "testdata")))
		m.run("mod", "edit", "-replace", synod+"="+m.clone)
	default:
		dir = filepath.Join(m.dir, name)
		m.run("mod", "init", outside)
		m.copyExample(name, dir)
	}
	m.joinWorkspace()
	return dir
}

// copyExample also changes the folder's imports of itself, or the copy's tests would test the original.
func (m module) copyExample(name, to string) {
	require.NoError(m.t, os.CopyFS(to, os.DirFS(filepath.Join(m.source, "examples", name))))
	require.NoError(m.t, filepath.WalkDir(to, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		source, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(path, bytes.ReplaceAll(source, []byte(`"`+synod+"/examples/"+name), []byte(`"`+outside+"/"+name)), 0o644)
	}))
}

// joinWorkspace puts the module into a workspace with the clone. As a mere requirement, the clone would have a
// version in its paths under -trimpath, and all its packages would be compiled again.
func (m module) joinWorkspace() { m.run("work", "init", m.clone, m.dir) }

// testCopy leaves the slow tests and the command of Simplex to the stage of CI that runs all of that module.
func (m module) testCopy(name string) error {
	if name == "simplex" {
		return m.test(".", "-run", "^(TestRules|TestScript|TestThresholds|Example.*)$")
	}
	return m.test("./...")
}

func (m module) test(packages string, flags ...string) error {
	// The wide tests do not run here, but may import nothing internal.
	if err := outcome(m.command("list", "-tags=wide", "-deps", "-test", `-f={{""}}`, packages)); err != nil {
		return err
	}
	return outcome(m.command(append([]string{"test", "-vet=off", "-ldflags=-s", "-tags=", packages}, flags...)...))
}

func (m module) run(args ...string) { require.NoError(m.t, outcome(m.command(args...))) }

func (m module) command(args ...string) *exec.Cmd {
	workspace := m.workspace
	if args[0] == "mod" { // the workspace does not exist yet
		workspace = "off"
	}
	cmd := exec.CommandContext(m.t.Context(), "go", args...)
	cmd.Dir = m.dir
	cmd.Env = environment(workspace)
	return cmd
}

func environment(workspace string) []string {
	variables := append(os.Environ(), "GOWORK="+workspace, "SYNOD_WIDE=0")
	if *releasedTree == "" { // go test ./... needs no network
		variables = append(variables, "GOPROXY=off")
	}
	return variables
}

// outcome runs a command, and returns an error with its output if it fails.
func outcome(cmd *exec.Cmd) error {
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd.Args, err, out)
	}
	return nil
}
