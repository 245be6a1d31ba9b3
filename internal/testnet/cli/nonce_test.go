package cli

import (
	"encoding/json"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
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
	var twoNodes [][]string
	for i := range 6 {
		twoNodes = append(twoNodes, sendArgs(dir, urls[i%2]))
	}
	require.ElementsMatch(t, []uint64{0, 1, 2, 3, 4, 5}, sendAtOnce(t, twoNodes))
	waitFor(t, urls[1], func(s api.Status) bool { return s.Mempool.Count == 6 })
}
