package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/secrets"
	"github.com/synodkit/synod/internal/secrets/secretstest"
	"github.com/synodkit/synod/internal/testnet/dashboard"
)

// requireNoSecretStaged returns what Git would stage in the working directory.
func requireNoSecretStaged(t *testing.T) []string {
	staged := secretstest.Staged(t, ".")
	for _, file := range staged {
		require.NotRegexp(t, `(\.key|\.secret|kubernetes\.yaml)$`, file)
	}
	return staged
}

func TestCommandsKeepSecretsOutOfGit(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, line := range []string{
		"init --nodes 1 --out net --deploy kubernetes",
		"backup --home net --out saved-net",
		"backup --home net/node0 --out saved-node",
		"keys new owner --home wallet",
		"genesis sentry --home sentry --address /ip4/127.0.0.1/tcp/7600",
		"genesis prepare --home validator --address /ip4/127.0.0.1/tcp/7601",
		"genesis assemble --consensus tendermint --out genesis validator/validator.json",
		"add-node --home genesis",
	} {
		mustRun(t, strings.Fields(line)...)
	}
	require.NoError(t, os.Rename("net/node0", "moved"))
	require.Subset(t, requireNoSecretStaged(t), []string{"validator/validator.json", "sentry/sentry.json", "genesis/genesis.cbor", "genesis/network.json"})
}

func TestSecretsBesideAUsersOwnRules(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, line := range []string{"init --nodes 1 --deploy kubernetes --out .", "add-node --home .", "reset --yes --home ."} {
		own := "*.log\n"
		if !strings.HasPrefix(line, "init") {
			own += "/load.key\n" // which these commands do not write
		}
		require.NoError(t, os.WriteFile(secrets.IgnoreFile, []byte(own), 0o600))
		require.NoError(t, os.RemoveAll("dashboard.secret"))
		mustRun(t, strings.Fields(line)...)
		_, err := dashboard.KeepSecret(".")
		require.NoError(t, err)
		require.Contains(t, requireNoSecretStaged(t), "genesis.cbor", line)
		require.True(t, strings.HasPrefix(fileText(t, secrets.IgnoreFile), own), line)
	}
}
