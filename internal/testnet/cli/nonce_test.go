package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
)

// sendAtOnce runs tx send commands concurrently and returns their nonces.
func sendAtOnce(t *testing.T, commands [][]string) []uint64 {
	nonces := make([]uint64, len(commands))
	var all sync.WaitGroup
	for i, args := range commands {
		all.Go(func() {
			status, stdout, stderr := command(t.Context(), append(args, "--json")...)
			assert.Equal(t, 0, status, stderr)
			var got sent
			assert.NoError(t, json.Unmarshal([]byte(stdout), &got))
			nonces[i] = got.Nonce
		})
	}
	all.Wait()
	return nonces
}

func TestConcurrentPaymentsGetTheirOwnNonces(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir, folders := initFolders(t, 2, "--slot", "1h")
	urls := []string{spawn(t, folders[0]).ready.HTTP, spawn(t, folders[1]).ready.HTTP}
	waitFor(t, urls[0], func(s api.Status) bool { return s.Peers == 1 })
	var twoNodes, manyDirectories [][]string
	for i := range 6 {
		own := t.TempDir()
		require.NoError(t, os.CopyFS(filepath.Join(own, "accounts"), os.DirFS(filepath.Join(dir, "accounts"))))
		require.NoError(t, os.Link(filepath.Join(dir, home.GenesisFile), filepath.Join(own, home.GenesisFile)))
		for _, name := range []string{"alice", "bob", "carol"} {
			require.NoError(t, os.Chmod(filepath.Join(own, "accounts", name+".key"), 0o600))
		}
		twoNodes = append(twoNodes, sendArgs(dir, urls[i%2]))
		manyDirectories = append(manyDirectories, sendArgs(own, urls[0], "--from", "carol", "--amount", []string{"5", "6"}[i%2]))
	}
	require.ElementsMatch(t, []uint64{0, 1, 2, 3, 4, 5}, sendAtOnce(t, twoNodes))
	require.ElementsMatch(t, []uint64{0, 1, 2, 3, 4, 5}, sendAtOnce(t, manyDirectories))
	waitFor(t, urls[1], func(s api.Status) bool { return s.Mempool.Count == 12 })
}
