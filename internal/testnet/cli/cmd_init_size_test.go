package cli

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/home"
)

const snowmanWarning = "one stopped validator halts a network of"

func TestInitGivesSnowmanFiveValidators(t *testing.T) {
	for _, test := range []struct {
		flags           string
		initNodes, want int
		warns           bool
	}{
		{flags: "--consensus snowman", want: 5},
		{flags: "--consensus snowman --nodes 4", want: 4, warns: true},
		{flags: "--consensus snowman", initNodes: 3, want: 3, warns: true},
		{flags: "--consensus tendermint", want: 4},
		{flags: "--consensus tendermint --nodes 1", want: 1},
	} {
		a, dir := cointest.App(), t.TempDir()
		a.Defaults.InitNodes = test.initNodes
		var stderr strings.Builder
		require.NoError(t, Run(t.Context(), a, append([]string{"init", "--out", dir}, strings.Fields(test.flags)...), io.Discard, &stderr))
		g, err := home.ReadGenesis(dir)
		require.NoError(t, err)
		require.Len(t, g.Keys, test.want, test.flags)
		require.Equal(t, test.warns, strings.Contains(stderr.String(), snowmanWarning), test.flags)
	}
}

func TestOtherCommandsWarnOfASmallSnowmanNetwork(t *testing.T) {
	dir := t.TempDir()
	mustRun(t, "genesis", "prepare", "--home", dir, "--address", "/ip4/127.0.0.1/tcp/7600")
	for _, args := range [][]string{
		{"genesis", "assemble", "--out", filepath.Join(dir, "genesis"), filepath.Join(dir, home.ValidatorFile)},
		{"up", "--nodes", "1", "--slot", "100ms", "--until-block", "1", "--dashboard-port", "0"},
	} {
		status, _, stderr := isolated(t.Context(), append(args, "--consensus", "snowman")...)
		require.Zero(t, status, stderr)
		require.Contains(t, stderr, snowmanWarning+" 1: use 5 validators or more")
	}
}
