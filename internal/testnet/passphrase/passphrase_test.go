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
	for content, want := range map[string]string{
		" a b ": " a b ", "a\r\n": "a", "a\r": "a", "\xff\xfea\x00\n\x00": "a", "\ufeff\ufeffa": "a",
		"t\xe9st\n": "t\xe9st", "\ufefft\xe9st": "t\xe9st", "ab\x00\xff": "ab\x00\xff", // Latin-1, and random bytes
		"a\nb": "", "a\rb": "", "a\x00b\x00": "", "\x00a\x00b": "", "\xff\xfe\x00\x00a\x00\x00\x00": "",
	} {
		require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		line, err := ReadFile(file)
		require.Equal(t, want, line)
		require.Equal(t, want == "", err != nil)
	}
	_, err = Encrypt(nil, sign.KeyFromSeed([32]byte{}), strings.Repeat("a", bytesMax+1))
	require.ErrorContains(t, err, "too long")
}
