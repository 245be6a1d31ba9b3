package cli

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/home"
)

func TestSignerSignsOnlyForItsNode(t *testing.T) {
	dir, err := os.MkdirTemp("", "signer") // the path of a socket must be short
	require.NoError(t, err)
	defer os.RemoveAll(dir)
	network, node0 := filepath.Join(dir, "net"), filepath.Join(dir, "net", "node0")
	status, _, stderr := command(t.Context(), "init", "--out", network, "--nodes", "1", "--consensus", "tendermint")
	require.Zero(t, status, stderr)
	require.NoError(t, os.Rename(filepath.Join(node0, home.LeaderFile), filepath.Join(dir, home.LeaderFile)))
	require.NoError(t, os.Link(filepath.Join(network, home.GenesisFile), filepath.Join(dir, home.GenesisFile)))
	config, err := os.ReadFile(filepath.Join(node0, "config.json"))
	require.NoError(t, err)
	edited := strings.Replace(string(config), "{", `{"signer": "../../signer.sock",`, 1)
	require.NoError(t, os.WriteFile(filepath.Join(node0, "config.json"), []byte(edited), 0o600))

	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan int)
	go func() { ended <- execute(ctx, []string{"signer", "--home", dir}, io.Discard, io.Discard) }()
	defer func() { stop(); require.Zero(t, <-ended) }()
	n, err := home.LoadNode(node0)
	require.NoError(t, err)
	signs := func(d sign.Domain) bool { _, err := d.SignContext(ctx, n.Keys.Leader, nil); return err == nil }
	require.Eventually(t, func() bool { return signs(sign.Domain{Kind: "member", Genesis: n.Genesis.Hash()}) }, time.Minute, 10*time.Millisecond)
	require.True(t, signs(sign.Domain{Kind: "app/checkpoint", Genesis: n.Genesis.Hash()}))
	require.False(t, signs(sign.Domain{Kind: "app/checkpoint"}))
	require.False(t, signs(sign.Domain{Kind: "member"}))
	require.False(t, signs(sign.Domain{Kind: "kvledger/tx", Genesis: n.Genesis.Hash()}))

	status, _, stderr = isolated(ctx, "up", "--data-dir", network, "--until-block", "2")
	require.Zero(t, status, stderr)
	_, _, stderr = command(ctx, "signer", "--home", dir)
	require.Contains(t, stderr, "another program listens")

	status, _, stderr = command(ctx, "backup", "--home", network, "--out", filepath.Join(dir, "backup"))
	require.Zero(t, status, stderr)
	copied, err := home.ReadConfig(filepath.Join(dir, "backup", "node0"))
	require.NoError(t, err)
	require.Equal(t, n.Config, copied)

	transfer := func(dir, from, to string) string {
		_, _, stderr := command(ctx, "tx", "sign", "--home", dir, "--from", from, "--to", to, "--amount", "1", "--nonce", "0")
		return stderr
	}
	require.Empty(t, transfer(network, "alice", "node0"))
	require.Contains(t, transfer(network, "node0", "alice"), "a signer holds the key of node0")
	require.Empty(t, transfer(dir, "leader", "leader"))
	mustRun(t, "keys", "new", "payout", "--home", dir)
	require.Empty(t, transfer(dir, "leader", "payout"))
}
