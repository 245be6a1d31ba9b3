package hardlink

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestCreateNeverReplaces(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "key")
	create := func(content string) error {
		written := filepath.Join(dir, content)
		require.NoError(t, os.WriteFile(written, []byte(content), 0o600))
		return Create(written, path)
	}
	require.NoError(t, create("first"))
	require.ErrorIs(t, create("second"), fs.ErrExist)
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "first", string(content))
}

func TestMissingHardLinksAreNamed(t *testing.T) {
	path := filepath.Join("stick", "key")
	for _, errno := range []syscall.Errno{syscall.EPERM, syscall.ENOTSUP, syscall.EOPNOTSUPP, syscall.ENOSYS} {
		err := explain(&os.LinkError{Op: "link", Err: errno}, path)
		require.ErrorContains(t, err, "the file system of stick has no hard links")
		require.ErrorIs(t, err, errno)
	}
	for _, errno := range []syscall.Errno{syscall.EACCES, syscall.ENOSPC} {
		other := &os.LinkError{Op: "link", Err: errno}
		require.Same(t, other, explain(other, path))
	}
}
