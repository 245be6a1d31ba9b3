package cli

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
)

func TestBlockBytesMaxBoundsBlocks(t *testing.T) {
	t.Parallel()
	dir, folders := initFolders(t, 1, "--consensus", "tendermint", "--block-bytes-max", "1024")
	node := spawn(t, folders[0])
	h, err := home.Open(dir)
	require.NoError(t, err)
	c, err := api.NewClient(node.ready.HTTP)
	require.NoError(t, err)
	defer c.Close()
	var raws [][]byte
	for nonce := range uint64(24) {
		payment := coin.Transfer{To: coin.AddressOf(h.Accounts[1].Key.Public()), Amount: 1, Fee: 1, Nonce: nonce}
		raws = append(raws, coin.Sign(h.Accounts[0].Key, h.Genesis.Hash(), payment).Bytes())
	}
	for _, err := range c.SubmitBatch(t.Context(), raws) {
		require.NoError(t, err)
	}
	send(t, dir, node, "alice", "bob", 1) // follows the others
	blocks, err := c.ChainPages(t.Context(), 1, 1000)
	require.NoError(t, err)
	included := 0
	for _, b := range blocks {
		require.LessOrEqual(t, len(b.Transfers)*len(raws[0]), 1024)
		included += len(b.Transfers)
	}
	require.Equal(t, len(raws)+1, included)
}

func TestJoinBytesMaxBoundsAStateSync(t *testing.T) {
	t.Parallel()
	dir, folders := initFolders(t, 1, "--consensus", "tendermint", "--epoch-slots", "4", "--retain", "10", "--depth", "4", "--snapshot-every", "4")
	url := spawn(t, folders[0]).ready.HTTP
	waitFor(t, url, func(s api.Status) bool { return s.Oldest > 1 })
	made := decoded[added](t, mustRun(t, "add-node", "--home", dir, "--join-bytes-max", "10",
		"--listen", home.Loopback("tcp", 0), "--http", "127.0.0.1:0", "--json"))
	refusing := spawn(t, made.Home)
	require.NoError(t, refusing.cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, refusing.cmd.Wait())
	require.Regexp(t, `at most 10\b.*--join-bytes-max`, refusing.stderr.String())

	joined := spawn(t, made.Home, "--join-bytes-max", "1000000")
	require.Greater(t, statusAbove(t, joined, 1).Oldest, uint64(1), "by state sync")
}
