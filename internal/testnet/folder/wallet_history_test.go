package folder

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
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

func TestHistoryDropsOldRefusals(t *testing.T) {
	refused := sentTransfer{Hash: chain.Hash{31: 1}, Open: true, Refused: true}
	rival := sentTransfer{Hash: chain.Hash{31: 2}}
	for name, first := range map[string][]sentTransfer{
		"before its rival": {refused, rival},
		"after its rival":  {rival, refused},
		"without a rival":  {refused},
	} {
		h := history{entries: first}
		for i := range historyMax - 2 {
			h.entries = append(h.entries, sentTransfer{Nonce: uint64(i + 1)})
		}
		h.trim()
		require.True(t, slices.Contains(h.entries, refused), name)

		h.entries = append(h.entries, sentTransfer{Nonce: historyMax - 1}, sentTransfer{Nonce: historyMax})
		h.trim()
		require.False(t, slices.Contains(h.entries, refused), name)
		require.Equal(t, historyMax, len(h.entries), name)
	}
}

func TestDamagedHistoryIsRefusedOrKeepsItsOpenEntry(t *testing.T) {
	file := filepath.Join(t.TempDir(), "alice.sent")
	open := sentTransfer{Hash: chain.Hash{1}, Nonce: 7, Salt: 99, Open: true}
	require.True(t, readHistory(file).put(open))
	require.NoError(t, readHistory(file).check())
	whole, err := os.ReadFile(file)
	require.NoError(t, err)
	for i := range whole {
		for bit := range 8 {
			flipped := bytes.Clone(whole)
			flipped[i] ^= 1 << bit
			require.NoError(t, os.WriteFile(file, flipped, 0o600))
			h := readHistory(file)
			if h.check() != nil {
				require.False(t, h.put(sentTransfer{}), "a named payment has erased the damage")
				continue
			}
			require.Len(t, h.entries, 1, "%s", flipped)
			h.entries[0].Checksum = 0
			require.Equal(t, open, h.entries[0], "%s", flipped)
		}
	}
}

func TestUnreadableHistoryIsRefusedOnlyIfItHadAnOpenEntry(t *testing.T) {
	for _, remains := range []string{"", "\x00\x00\x00", `[{"nonce":`} {
		for _, open := range []bool{true, false} {
			h := readHistory(filepath.Join(t.TempDir(), "alice.sent"))
			require.True(t, h.put(sentTransfer{Open: true}))
			require.True(t, h.put(sentTransfer{Open: open}))
			require.NoError(t, os.WriteFile(h.file, []byte(remains), 0o600))
			require.Equal(t, open, readHistory(h.file).check() != nil, "%q", remains)

			require.NoError(t, os.Remove(h.file))
			require.NoError(t, readHistory(h.file).check(), "deleting the file is the remedy")
		}
	}
}

// A link to itself stands in for a bad sector, which fails the read.
func TestFailedReadOfAHistoryIsRefusedOnlyIfItHadAnOpenEntry(t *testing.T) {
	for _, open := range []bool{true, false} {
		h := readHistory(filepath.Join(t.TempDir(), "alice.sent"))
		require.True(t, h.put(sentTransfer{Open: open}))
		require.NoError(t, os.Remove(h.file))
		require.NoError(t, os.Symlink(h.file, h.file))
		require.Equal(t, open, readHistory(h.file).check() != nil)

		require.NoError(t, os.Remove(h.file))
		require.NoError(t, readHistory(h.file).check(), "deleting the file is the remedy")
	}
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

// The checksum covers text that package fmt makes of five fields. If that text changes, the key can send nothing.
func TestPortableHistoryEntry(t *testing.T) {
	const stored = `[{"hash":"0100000000000000000000000000000000000000000000000000000000000000","nonce":7,"salt":99,"open":true,"checksum":2402447587}]`
	file := filepath.Join(t.TempDir(), "alice.sent")
	require.NoError(t, os.WriteFile(file, []byte(stored), 0o600))
	h := readHistory(file)
	require.NoError(t, h.check())
	require.Equal(t, []sentTransfer{{Hash: chain.Hash{1}, Nonce: 7, Salt: 99, Open: true, Checksum: 2402447587}}, h.entries)
}

func TestPortableMarkOfAnOpenEntry(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "alice.sent"), nil, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "alice.sent.open"), nil, 0o600))
	require.Error(t, readHistory(filepath.Join(dir, "alice.sent")).check())
}
