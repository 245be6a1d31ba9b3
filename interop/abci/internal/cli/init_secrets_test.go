package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/secrets/secretstest"
)

func TestSecretsStayOutOfGit(t *testing.T) {
	_, node := newHome(t)
	require.NoError(t, os.Mkdir(filepath.Join(node, "keyring-test"), 0o700))
	for _, ofTheSDK := range []string{"config/node_key.json", "keyring-test/validator.info", accountFile} {
		require.NoError(t, os.WriteFile(filepath.Join(node, ofTheSDK), nil, 0o600))
	}
	require.Equal(t, []string{genesisFile, settingsFile}, secretstest.Staged(t, node))
}
