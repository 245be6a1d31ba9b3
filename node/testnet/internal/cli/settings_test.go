package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/home"
)

// withSetting returns a configuration with one more entry, on line 2.
func withSetting(config, entry string) []byte {
	return []byte(strings.Replace(config, "{", "{\n"+entry+",", 1))
}

func TestUpReportsABadConfiguration(t *testing.T) {
	dir, folders := initFolders(t, 2)
	path := filepath.Join(folders[1], home.ConfigFile)
	good := fileText(t, path)
	for field, bad := range map[string][]byte{
		"retian":            withSetting(good, `"retian": 5`),
		"retain":            withSetting(good, `"retain": -5`),
		"consensus_timeout": withSetting(good, `"consensus_timeout": 500`),
		"transport":         []byte(strings.Replace(good, `"tcp"`, `"udp"`, 1)),
	} {
		require.NoError(t, os.WriteFile(path, bad, 0o600))
		status, _, stderr := command(t.Context(), "up", "--data-dir", dir, "--until-block", "1", "--dashboard-port", "0")
		require.Equal(t, 1, status, field)
		for _, want := range []string{path, field, "line "} {
			require.Contains(t, stderr, want)
		}
	}
}

func TestUpKeepsTheTransportOfItsDirectory(t *testing.T) {
	dir, _ := initFolders(t, 1, "--slot", "1h", "--transport", "quic")
	whileUp(t, func(banner string) { require.Contains(t, banner, "/quic-v1/") }, "--data-dir", dir)
}
