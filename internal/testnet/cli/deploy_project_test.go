package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"
)

// startable returns the services in dir's Compose file whose host paths all exist under a project name.
func startable(t *testing.T, dir, project string) (names []string) {
	var file struct {
		Services map[string]struct {
			EnvFile []string `yaml:"env_file"`
			Volumes []struct {
				Source   string
				ReadOnly bool `yaml:"read_only"`
				Bind     map[string]bool
			}
		}
	}
	require.NoError(t, yaml.Unmarshal([]byte(fileText(t, dir, "compose.yaml")), &file))
	interpolate := strings.NewReplacer("$$", "$", "${COMPOSE_PROJECT_NAME}", project).Replace
	for name, s := range file.Services {
		starts := true
		for i, v := range s.Volumes {
			require.Equal(t, map[string]bool{"create_host_path": false}, v.Bind)
			if i > 0 { // the project file
				require.True(t, v.ReadOnly)
				require.Equal(t, []string{v.Source}, s.EnvFile)
			}
			_, err := os.Stat(interpolate(v.Source))
			starts = starts && err == nil
		}
		if starts {
			names = append(names, name)
		}
	}
	return names
}

func TestRehearsalCannotMountTheLiveFolders(t *testing.T) {
	live, copied := filepath.Join(t.TempDir(), "my $net"), t.TempDir()
	mustRun(t, "init", "--out", live, "--nodes", "1", "--deploy", Compose, "--name", "shop")
	mustRun(t, "add-node", "--home", live)
	require.NoError(t, os.CopyFS(copied, os.DirFS(live)))
	both := []string{"node0", "node1"}
	require.ElementsMatch(t, both, startable(t, live, "shop"))
	require.Empty(t, startable(t, copied, "rehearsal"))

	// The manual's steps give the copy a network of its own, which cannot replace the live containers either.
	require.NoError(t, os.Rename(filepath.Join(copied, "project-shop"), filepath.Join(copied, "project-rehearsal")))
	require.Empty(t, startable(t, copied, "rehearsal"))
	editCompose(t, copied, escapeVariables(live), copied)
	require.ElementsMatch(t, both, startable(t, copied, "rehearsal"))
	require.Empty(t, startable(t, copied, "shop"))
}

func TestBackupOfAComposeNetworkStartsInItsPlace(t *testing.T) {
	dir, _ := initFolders(t, 1, "--deploy", Compose, "--name", "shop")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "project-plan.md"), nil, 0o600))
	saved := filepath.Join(t.TempDir(), "saved")
	mustRun(t, "backup", "--home", dir, "--out", saved)
	require.NoFileExists(t, filepath.Join(saved, "project-plan.md"))
	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, os.Rename(saved, dir))
	require.NoError(t, os.Rename(filepath.Join(dir, "compose.yaml.saved"), filepath.Join(dir, "compose.yaml")))
	require.Equal(t, []string{"node0"}, startable(t, dir, "shop"))
}

func TestAddedNodeNeedsNoProjectFileIfTheOthersNeedNone(t *testing.T) {
	dir, _ := initFolders(t, 1, "--deploy", Compose, "--name", "shop")
	released := regexp.MustCompile(`.*COMPOSE_PROJECT_NAME.*\n`).ReplaceAllString(fileText(t, dir, "compose.yaml"), "")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(released), 0o600))
	require.NoError(t, os.Remove(filepath.Join(dir, "project-shop")))
	mustRun(t, "add-node", "--home", dir)
	require.ElementsMatch(t, []string{"node0", "node1"}, startable(t, dir, "shop"))
}

func TestAddNodeOnlyAddsLines(t *testing.T) {
	dir := filepath.Join(t.TempDir(), strings.Repeat("a long name ", 10)+"é")
	mustRun(t, "init", "--out", dir, "--nodes", "1", "--deploy", Compose)
	editCompose(t, dir, "services:\n", "x-shared: &shared\n  note: |\n    two\n    lines\n  labels:\n    - 'a=yes' # mine\nservices:\n")
	editCompose(t, dir, "    read_only: true\n", "    read_only: true\n    x-note: *shared\n")
	before := fileText(t, dir, "compose.yaml")
	mustRun(t, "add-node", "--home", dir)
	kept, _, found := strings.Cut(fileText(t, dir, "compose.yaml"), "  node1:\n")
	require.True(t, found)
	require.Equal(t, before, kept)
}
