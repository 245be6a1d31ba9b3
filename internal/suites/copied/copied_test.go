package copied

import (
	"bytes"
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
	long.SkipUnlessWide(t)
	for _, name := range invited(t) {
		t.Run(name, func(t *testing.T) {
			m := newModule(t)
			if name == "simplex" {
				m.testSimplex()
				return
			}
			m.run("mod", "init", outside)
			m.copyExample(name, filepath.Join(m.dir, name))
			m.test("./...")
		})
	}
}

// The steps are those of docs/guides/write-a-protocol.md.
func TestGreeterWorksWhenCopied(t *testing.T) {
	long.SkipUnlessWide(t)
	m := newModule(t)
	m.run("mod", "init", outside)
	source, err := os.ReadFile(filepath.Join(m.clone, "p2p/machine/example_test.go"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(m.dir, "example_test.go"), source, 0o644))
	m.test(".")
}

// invited returns the folders that examples/README.md invites users to copy.
func invited(t *testing.T) (names []string) {
	readme, err := os.ReadFile("../../../examples/README.md")
	require.NoError(t, err)
	list := regexp.MustCompile("(?m)^These folders work .*$").Find(readme)
	for _, match := range regexp.MustCompile("`(\\w+)`").FindAllSubmatch(list, -1) {
		names = append(names, string(match[1]))
	}
	require.NotEmpty(t, names, "examples/README.md lists no folders to copy")
	return names
}

// module is a user's directory, outside the clone.
type module struct {
	t                     *testing.T
	clone, dir, workspace string
}

func newModule(t *testing.T) module {
	clone, err := filepath.Abs("../../..")
	require.NoError(t, err)
	return module{t: t, clone: clone, dir: t.TempDir(), workspace: filepath.Join(t.TempDir(), "go.work")}
}

// copyExample also changes the folder's imports of itself, or the copy's tests would test the original.
func (m module) copyExample(name, to string) {
	require.NoError(m.t, os.CopyFS(to, os.DirFS(filepath.Join(m.clone, "examples", name))))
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

// testSimplex follows docs/guides/write-a-consensus-protocol.md. It leaves the slow tests and the
// command to the stage of CI that runs all of that module.
func (m module) testSimplex() {
	m.copyExample("simplex", m.dir)
	require.NoError(m.t, os.Remove(filepath.Join(m.dir, "released_test.go")))
	require.NoError(m.t, os.RemoveAll(filepath.Join(m.dir, "testdata")))
	m.run("mod", "edit", "-replace", synod+"="+m.clone)
	m.test(".", "-run", "^Test(Rules|Script|Thresholds)$")
}

// test puts the module into a workspace with the clone. As a mere requirement, the clone would have a
// version in its paths under -trimpath, and all its packages would be compiled again.
func (m module) test(packages string, flags ...string) {
	m.run("work", "init", m.clone, m.dir)
	m.run("list", "-tags=wide", "-deps", "-test", packages) // the wide tests do not run here, but may import nothing internal
	m.run(append([]string{"test", "-vet=off", "-ldflags=-s", "-tags=", packages}, flags...)...)
}

func (m module) run(args ...string) {
	out, err := m.command(args...).CombinedOutput()
	require.NoError(m.t, err, "go %v:\n%s", args, out)
}

func (m module) command(args ...string) *exec.Cmd {
	workspace := m.workspace
	if args[0] == "mod" { // the workspace does not exist yet
		workspace = "off"
	}
	cmd := exec.CommandContext(m.t.Context(), "go", args...)
	cmd.Dir = m.dir
	cmd.Env = append(cmd.Environ(), "GOWORK="+workspace, "GOPROXY=off", "SYNOD_WIDE=0")
	return cmd
}
