package secrets_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/durable"
	"github.com/synodkit/synod/internal/secrets"
	"github.com/synodkit/synod/internal/secrets/secretstest"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func write(t *testing.T, dir, name, text string) {
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
}

func rulesIn(t *testing.T, dir string) string {
	text, err := os.ReadFile(filepath.Join(dir, secrets.IgnoreFile))
	require.NoError(t, err)
	return string(text)
}

func TestGitSeesOnlyThePublicFiles(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "validator.json", "")
	write(t, dir, "copied.key", "")
	write(t, dir, durable.TempPrefix+"1", "left by a crash")
	for _, name := range []string{"leader.key", "key", "#my [own] secret", "!secret"} {
		require.NoError(t, secrets.Create(filepath.Join(dir, name), []byte("secret")))
	}
	require.NoError(t, secrets.Replace(filepath.Join(dir, "dashboard.secret"), []byte("secret")))
	require.Equal(t, []string{"validator.json"}, secretstest.Staged(t, dir))

	before := rulesIn(t, dir)
	for _, name := range []string{"host.key", "key", "#my [own] secret", "!secret"} {
		require.NoError(t, secrets.Replace(filepath.Join(dir, name), []byte("another")))
	}
	require.Equal(t, before, rulesIn(t, dir))
}

func TestOwnRulesStay(t *testing.T) {
	for own, added := range map[string]string{
		"*.log\n":               "/*.key\n",
		"*.log":                 "\n/*.key\n",
		"":                      "/*.key\n",
		"# *.key\n":             "/*.key\n",
		"leader.key/\n":         "/*.key\n",
		"net/*.key\n":           "/*.key\n",
		"*.log\r\n*.key \r\n":   "",
		"*\n!.gitignore\n":      "",
		"# mine\n/leader.key\n": "",
	} {
		dir := t.TempDir()
		write(t, dir, secrets.IgnoreFile, own)
		require.NoError(t, secrets.Create(filepath.Join(dir, "leader.key"), nil))
		require.Equal(t, own+added, rulesIn(t, dir))
		require.Equal(t, []string{secrets.IgnoreFile}, secretstest.Staged(t, dir), "%q", own)
	}
}

func TestUserMayCommitASecret(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, secrets.IgnoreFile, "!*.key\n")
	require.NoError(t, secrets.Create(filepath.Join(dir, "test.key"), nil))
	require.Contains(t, secretstest.Staged(t, dir), "test.key")
}

func TestNoSecretIsWrittenWithoutItsRule(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "shared-rules", "")
	require.NoError(t, os.Symlink("shared-rules", filepath.Join(dir, secrets.IgnoreFile)))
	key := filepath.Join(dir, "leader.key")
	require.ErrorContains(t, secrets.Create(key, nil), "is a symbolic link")
	require.ErrorContains(t, secrets.Replace(key, nil), "is a symbolic link")
	require.NoFileExists(t, key)
	require.Empty(t, rulesIn(t, dir))
}
