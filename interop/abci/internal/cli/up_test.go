package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
)

func TestNewSnowmanNetworkSurvivesAStopOrWarns(t *testing.T) {
	for flags, want := range map[string]struct {
		nodes int
		warns bool
	}{
		"--consensus tendermint":             {4, false},
		"--consensus snowman":                {5, false},
		"--consensus snowman --validators 4": {4, true},
	} {
		o, c, warnings := initOptions{validators: 4, home: t.TempDir()}, new(cobra.Command), new(strings.Builder)
		o.addFlags(c, builtin.Catalog())
		c.SetOut(io.Discard)
		c.SetErr(warnings)
		require.NoError(t, c.ParseFlags(strings.Fields(flags)))
		require.NoError(t, o.createOrResume(c, builtin.Catalog()))
		require.Equal(t, want.nodes, o.storedNodes(), flags)
		require.Equal(t, want.warns, strings.Contains(warnings.String(), "halts a network of 4"), flags)
	}
}
