package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/kvledger/staking"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/registry"
)

func TestLoadAndPaymentCommand(t *testing.T) {
	out := run(t, program(), "--nodes 2 --slot 200ms --base-port 0 --dashboard-port 0 --load 20 --until-block 8")
	require.Regexp(t, "tx send .*--from alice --to bob --amount 1", out)
}

// signal is closed by the one line that a signer prints.
type signal chan struct{}

func (s signal) Write(p []byte) (int, error) {
	close(s)
	return len(p), nil
}

func TestConsent(t *testing.T) {
	dir := t.TempDir()
	run(t, program(), "init --nodes 1 --full-nodes 1 --out", dir)
	h, err := home.Open(dir)
	require.NoError(t, err)
	alice := h.Accounts[0].Key.Public()
	want := func(node int) string {
		consent, err := staking.Consent(t.Context(), h.Genesis.Hash(), h.Nodes[node].Leader, alice)
		require.NoError(t, err)
		return hex.EncodeToString(consent) + "\n"
	}
	require.Equal(t, want(0), run(t, program(), "keys consent alice --home", h.NodeDir(0)))
	require.Equal(t, want(1), run(t, program(), "keys consent --home", h.NodeDir(1), alice.String()))
	require.Contains(t, run(t, program(), "keys consent alice --json --home", h.NodeDir(1)), h.Nodes[1].Leader.Public().String())
	for cause, args := range map[string][]string{
		"want the folder of one node": {dir, "alice"},
		"the voting key itself":       {h.NodeDir(0), "node0"},
		"neither an address":          {h.NodeDir(0), "nobody"},
	} {
		err := testnet.Run(t.Context(), program(), append([]string{"keys", "consent", "--home"}, args...), io.Discard, io.Discard)
		require.ErrorContains(t, err, cause)
	}

	require.NoError(t, os.Chmod(dir, 0o700))
	require.NoError(t, os.Rename(filepath.Join(h.NodeDir(0), home.LeaderFile), filepath.Join(dir, home.LeaderFile)))
	path := filepath.Join(h.NodeDir(0), home.ConfigFile)
	config, err := os.ReadFile(path)
	require.NoError(t, err)
	signer := fmt.Sprintf(`{"signer": %q,`, filepath.Join(dir, "signer.sock"))
	require.NoError(t, os.WriteFile(path, []byte(strings.Replace(string(config), "{", signer, 1)), 0o644))
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		listening := make(signal)
		s.Go("signer", func(context.Context) error {
			return testnet.Run(ctx, program(), []string{"signer", "--home", dir}, listening, io.Discard)
		})
		select {
		case <-listening:
			require.Equal(t, want(0), run(t, program(), "keys consent alice --home", h.NodeDir(0)))
		case <-ctx.Done():
		}
		return nil
	}))
}
