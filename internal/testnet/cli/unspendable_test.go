package cli

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
)

func TestCommandsWarnOfValuesThatAreNoKeys(t *testing.T) {
	u := newDonor(t)
	noKey := sign.PublicKey{2}
	warning := "warning: nobody can spend from " + noKey.String()
	require.Empty(t, u.stderr(signOffline+fmt.Sprintf("--to bob --others [%q] --memo %v", u.checksummed, noKey)))
	require.Contains(t, u.stderr(signOffline+"--to "+noKey.String()), warning)
	require.Contains(t, u.stderr(signOffline+fmt.Sprintf("--to bob --others [%q]", noKey)), warning)
	u.write("holders.csv", fmt.Sprintf("%s,1\n%v,1\n", u.hex, noKey))
	require.Contains(t, u.stderr("init --nodes 1 --genesis-data DIR/holders.csv --out DIR/other"), "nobody can spend from 1 of the 2 holders")
}
