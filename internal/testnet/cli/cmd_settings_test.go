package cli

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
)

func TestSettingsShowWhatIsInForce(t *testing.T) {
	t.Parallel()
	_, folders := initFolders(t, 1, "--consensus", "tendermint", "--slot", "1h", "--trust-period", "336h", "--retain", "500", "--halt-at", "9")
	collector := "http://me:secret@" + closedPort(t) + "/?token=secret"
	n := spawn(t, folders[0], "--halt-at", "0", "--depth", "7", "--otlp", collector, "--public-http", "127.0.0.1:0")
	text := mustRun(t, "settings", "--node", n.ready.HTTP)
	require.Regexp(t, "(?m)^trust_period +336h0m0s$", text)
	settings := decoded[api.Settings](t, mustRun(t, "settings", "--node", n.ready.HTTP, "--json"))
	for key, want := range map[string]string{
		"retain": "500", "halt_at": "none", "depth": "7", "consensus_timeout": "2h0m0s", "snapshot_every": "250", "otlp": "true",
	} {
		require.Equal(t, want, settings[key], key)
	}
	for field := range reflect.TypeFor[home.Tuning]().Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		require.NotEmpty(t, settings[key], key)
	}
	mustFail(t, "it is a public port", "settings", "--node", n.ready.PublicHTTP)

	require.NoError(t, n.cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, n.cmd.Wait())
	require.Regexp(t, `the node has started.*"trust_period": ?"336h0m0s"`, n.stderr.String())
	key := strings.TrimSpace(fileText(t, filepath.Join(folders[0], home.LeaderFile)))
	for _, secret := range []string{"secret", key} {
		require.NotContains(t, text, secret)
	}
}

func TestTrustPeriodIsInheritedAndOverridden(t *testing.T) {
	t.Parallel()
	dir, folders := initFolders(t, 1, "--slot", "1h", "--trust-period", "336h")
	for want, flags := range map[time.Duration][]string{336 * time.Hour: nil, 0: {"--trust-period", "0"}} {
		node := decoded[added](t, mustRun(t, append([]string{"add-node", "--home", dir, "--json"}, flags...)...))
		c, err := home.ReadConfig(node.Home)
		require.NoError(t, err)
		require.Equal(t, home.Period(want), c.TrustPeriod)
	}
	n := spawn(t, folders[0], "--trust-period", "48h")
	require.Regexp(t, "trust_period +48h0m0s", mustRun(t, "settings", "--node", n.ready.HTTP))
	n.end(t, syscall.SIGTERM)

	path := filepath.Join(folders[0], home.ConfigFile)
	require.NoError(t, os.WriteFile(path, []byte(strings.Replace(fileText(t, path), "336h0m0s", "14d", 1)), 0o600))
	mustFail(t, `"trust_period": "14d": want 0 or more, in hours`, "node", "--home", folders[0])
}
