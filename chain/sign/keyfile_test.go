package sign_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
)

func readSaved(t *testing.T, text string, mode fs.FileMode) (sign.PrivateKey, error) {
	path := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(path, []byte(text), mode))
	require.NoError(t, os.Chmod(path, mode)) // whatever the umask is
	return sign.ReadKeyFile(path)
}

var savedSeed = "ab" + strings.Repeat("00", 31)

func TestKeyFileReadsAsEditorsSaveIt(t *testing.T) {
	utf16 := "\xff\xfe" + strings.Join(strings.Split(savedSeed+"\r\n", ""), "\x00") + "\x00"
	for _, text := range []string{savedSeed, savedSeed + "\n", "\ufeff " + strings.ToUpper(savedSeed) + "\r\n", utf16} {
		key, err := readSaved(t, text, 0o600)
		require.NoError(t, err, "%q", text)
		require.Equal(t, sign.KeyFromSeed([32]byte{0xab}).Public(), key.Public())
	}
}

func TestBadKeyFileIsRefusedWithoutItsText(t *testing.T) {
	for _, text := range []string{"", savedSeed[2:], savedSeed + "00", "§" + savedSeed[2:]} {
		_, err := readSaved(t, text, 0o600)
		require.ErrorContains(t, err, "key: not a key: want 64 hexadecimal digits")
	}
	_, err := readSaved(t, strings.Repeat(savedSeed, 33), 0o600)
	require.ErrorContains(t, err, "2112 bytes, at most 2048")
	_, err = sign.ReadKeyFile(filepath.Join(t.TempDir(), "missing"))
	require.ErrorIs(t, err, fs.ErrNotExist)
}

func TestKeyFileThatOthersMayReadIsRefused(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("files have no modes there")
	}
	_, err := readSaved(t, savedSeed, 0o644)
	require.ErrorContains(t, err, "others may read it (mode 0644)")
	_, err = readSaved(t, savedSeed, 0o440)
	require.NoError(t, err)
}
