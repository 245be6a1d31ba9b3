package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWalletUsesThePublicPort(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--public", "--public-http=127.0.0.1:0"} {
		dir, folders := initFolders(t, 1, "--consensus", "tendermint", "--epoch-slots", "4")
		url := spawn(t, folders[0], flag).ready.PublicHTTP
		paid := decoded[sent](t, mustRun(t, "tx", "send", "--home", dir, "--node", url, "--from", "alice", "--to", "bob", "--amount", "7", "--wait", "--json"))
		require.Contains(t, mustRun(t, "tx", "show", paid.Hash.String()[:8], "--node", url), "included")
		require.Contains(t, mustRun(t, "keys", "show", "bob", "--home", dir, "--node", url), "1000007")
		require.Contains(t, mustRun(t, "light", "bob", "--home", dir, "--node", url), "1000007")
		for _, command := range []string{"status", "chain", "validators"} {
			mustRun(t, command, "--node", url)
		}
		mustFail(t, "404", "store", "verify", "--node", url)
	}
}
