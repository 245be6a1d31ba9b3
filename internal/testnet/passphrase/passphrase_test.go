package passphrase

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestFileHoldsOneLine(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	_, err := ReadFile(file)
	require.ErrorIs(t, err, os.ErrNotExist)
	require.NotContains(t, err.Error(), "secret")
	for content, want := range map[string]string{" a b ": " a b ", "a\r\n": "a", "\xff\xfea\x00\n\x00": "a", "a\nb": ""} {
		require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		line, err := ReadFile(file)
		require.Equal(t, want, line)
		require.Equal(t, want == "", err != nil)
	}
	_, err = Encrypt(nil, sign.KeyFromSeed([32]byte{}), strings.Repeat("a", bytesMax+1))
	require.ErrorContains(t, err, "too long")
}
