package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"
)

// sources returns the path that each service mounts, and requires that Docker would not create it.
func sources(t *testing.T, dir string) map[string]string {
	var file struct {
		Services map[string]struct {
			Volumes []struct {
				Source string
				Bind   map[string]bool
			}
		}
	}
	require.NoError(t, yaml.Unmarshal([]byte(fileText(t, dir, "compose.yaml")), &file))
	paths := map[string]string{}
	for name, s := range file.Services {
		require.Equal(t, map[string]bool{"create_host_path": false}, s.Volumes[0].Bind)
		paths[name] = s.Volumes[0].Source
	}
	return paths
}

// addNodeWarnings runs add-node, and returns its standard error.
func addNodeWarnings(t *testing.T, dir string) string {
	status, _, stderr := command(t.Context(), "add-node", "--home", dir)
	require.Zero(t, status, stderr)
	return stderr
}

func editCompose(t *testing.T, dir, old, new string) {
	text := fileText(t, dir, "compose.yaml")
	require.Contains(t, text, old)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(strings.ReplaceAll(text, old, new)), 0o600))
}

func TestComposeMountsByAbsolutePath(t *testing.T) {
	root := t.TempDir()
	t.Chdir(root)
	mustRun(t, "init", "--out", "nét: $HOME #1", "--nodes", "1", "--deploy", Compose)
	require.NoError(t, os.Symlink("nét: $HOME #1", "link"))
	require.Empty(t, addNodeWarnings(t, "link"))
	escaped := filepath.Join(root, "nét: $$HOME #1")
	require.Equal(t, map[string]string{"node0": filepath.Join(escaped, "node0"), "node1": filepath.Join(escaped, "node1")}, sources(t, "link"))
	require.Contains(t, fileText(t, "link", "compose.yaml"), escaped)
}

func TestCopyOrMoveMountsNoOtherFolder(t *testing.T) {
	for _, moved := range []bool{false, true} {
		live, _ := initFolders(t, 1, "--deploy", Compose)
		other := filepath.Join(t.TempDir(), "other")
		require.NoError(t, os.Rename(live, other))
		if !moved {
			require.NoError(t, os.CopyFS(live, os.DirFS(other)))
		}
		remedy := "in " + live + ", and not those beside it: if the network has moved, replace that path in the file with " + other
		require.Contains(t, addNodeWarnings(t, other), remedy)
		require.Equal(t, map[string]string{"node0": filepath.Join(live, "node0"), "node1": filepath.Join(live, "node1")}, sources(t, other))
		_, _, warnings := command(t.Context(), "backup", "--home", other, "--out", filepath.Join(t.TempDir(), "saved"))
		require.Contains(t, warnings, remedy)

		editCompose(t, other, live, other)
		require.Empty(t, addNodeWarnings(t, other))
		require.Equal(t, filepath.Join(other, "node2"), sources(t, other)["node2"])
	}
}

func TestOperatorsOwnMountsAreNoMove(t *testing.T) {
	for _, volume := range []string{`"./node1:/node"`, `{type: bind, source: /disk2/node1, target: /node}`, `{type: volume, source: node1, target: /node}`} {
		dir, folders := initFolders(t, 2, "--deploy", Compose)
		editCompose(t, dir, `{type: bind, source: "`+folders[1]+`", target: /node, bind: {create_host_path: false}}`, volume)
		require.Empty(t, addNodeWarnings(t, dir), volume)
		require.Contains(t, fileText(t, dir, "compose.yaml"), filepath.Join(dir, "node2"))
	}
}
