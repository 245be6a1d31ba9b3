package folder

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestHistoryDropsOnlyConfirmedEntries(t *testing.T) {
	h := readHistory(filepath.Join(t.TempDir(), "alice.sent"))
	for i := range 2 * (historyMax + 1) {
		h.entries = append(h.entries, sentTransfer{Hash: chain.Hash{byte(i), byte(i >> 8)}, Nonce: uint64(i), Open: i%2 == 0})
	}
	want := append(h.entries[:1:1], h.entries[2:]...)
	require.True(t, h.put(want[len(want)-1]))
	require.Equal(t, want, readHistory(h.file).entries)
}

func TestHistoryNeverWritesIntoItsFile(t *testing.T) {
	h := readHistory(filepath.Join(t.TempDir(), "alice.sent"))
	require.True(t, h.put(sentTransfer{Open: true}))
	require.NoError(t, os.Link(h.file, h.file+".old"))
	require.True(t, h.put(sentTransfer{Hash: chain.Hash{1}}))
	require.Len(t, readHistory(h.file+".old").entries, 1)
	require.Len(t, readHistory(h.file).entries, 2)
}

func TestHistoryKeepsAFileThatItCannotRead(t *testing.T) {
	file := filepath.Join(t.TempDir(), "alice.sent")
	require.NoError(t, os.Symlink(file, file))
	require.False(t, readHistory(file).put(sentTransfer{}))
}
