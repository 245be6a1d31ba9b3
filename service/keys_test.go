package service

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/secrets/secretstest"
)

func TestKeyStaysOutOfGit(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.go"), nil, 0o600))
	_, err := Init(dir)
	require.NoError(t, err)
	require.Equal(t, []string{"main.go"}, secretstest.Staged(t, dir))
}
