package home

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
)

func TestAnEncryptedKeyMayHaveAnyLineEndings(t *testing.T) {
	key := EncryptedKey(sign.KeyFromSeed([32]byte{1}).Public(), "first line\nsecond line\n")
	path := filepath.Join(t.TempDir(), accountsFolder, "alice.key")
	require.NoError(t, os.Mkdir(filepath.Dir(path), 0o700))
	for _, ending := range []string{"\r\n", "\r"} {
		require.NoError(t, os.WriteFile(path, []byte("\ufeff"+strings.ReplaceAll(string(KeyText(key)), "\n", ending)), 0o600))
		read, err := ReadKey(path)
		require.NoError(t, err)
		require.Equal(t, key.Public(), read.Public())
		require.Equal(t, Ciphertext(key), Ciphertext(read))
	}
}
