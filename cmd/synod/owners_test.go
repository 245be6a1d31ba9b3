package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/bech32address"
)

func TestLaunchShowsWhoOwnsAValidator(t *testing.T) {
	owner := kvledgertest.Key(9).Public()
	for _, c := range []struct{ row, warning, owner string }{
		{"", "without --genesis-data, the voting keys own their validators", "its own voting key"},
		{"%[1]v,1000", "holders.csv: the voting key owns its validator in 1 of 1 cases", "its own voting key"},
		{"%[1]v,1000,%[2]v", "", bech32address.Codec{}.Encode(owner)},
	} {
		t.Chdir(t.TempDir())
		messagesOf := func(line string) string {
			var stdout, stderr strings.Builder
			require.NoError(t, testnet.Run(t.Context(), program(), strings.Fields(line), &stdout, &stderr))
			require.NotContains(t, stdout.String(), "owner", "scripts read the output")
			return stderr.String()
		}
		v, err := home.PrepareValidator("validator", "/ip4/127.0.0.1/tcp/7600", 1000)
		require.NoError(t, err)
		assemble := "genesis assemble --consensus tendermint validator/validator.json"
		if c.row != "" {
			require.NoError(t, os.WriteFile("holders.csv", fmt.Appendf(nil, c.row, owner, v.Key), 0o600))
			assemble += " --genesis-data holders.csv"
		}
		warnings := messagesOf(assemble)
		require.Contains(t, warnings, c.warning)
		require.Equal(t, c.warning != "", strings.Contains(warnings, "thief"), warnings)
		require.Contains(t, messagesOf("genesis install --home validator"), "The owner of node0 is "+c.owner)
	}
}
