package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/cointest"
)

func TestHelpHasGroupsAndValidExamples(t *testing.T) {
	p := &program{app: cointest.App()}
	root := p.newCommand()
	for queue := []*cobra.Command{root}; len(queue) > 0; queue = append(queue[1:], queue[0].Commands()...) {
		cmd := queue[0]
		require.NotRegexp(t, `\(default.*\(default`, cmd.UsageString())
		if cmd.Parent() == root && cmd.Name() != "version" {
			require.NotEmpty(t, cmd.GroupID, cmd.Name())
			require.NotEmpty(t, cmd.Example, cmd.Name())
		}
		for line := range strings.Lines(cmd.Example) {
			line = strings.ReplaceAll(line, "NUMBER", "1")
			shown, args, err := p.newCommand().Find(strings.Fields(line)[1:])
			require.NoError(t, err, line)
			require.NoError(t, shown.ParseFlags(args), line)
			require.NoError(t, shown.ValidateArgs(shown.Flags().Args()), line)
			require.NoError(t, shown.ValidateRequiredFlags(), line)
		}
	}
}

func TestProtocolsListsFaultModels(t *testing.T) {
	out := mustRun(t, "protocols", "--nodes", "7")
	for _, row := range []string{"tendermint +Byzantine +2 of 7 +immediate", "raft +crash +3 of 7", "praos +Byzantine.*by depth", "grandpa .*delayed", "mysticeti .*DAG"} {
		require.Regexp(t, "(?m)^"+row, out)
	}
}

func TestDashboardChecksItsNodes(t *testing.T) {
	nodes, err := attachedNodes([]string{"7700,node1:7700", "http://127.0.0.1:7700/status"})
	require.NoError(t, err)
	require.Len(t, nodes, 2)
	require.Equal(t, "http://node1:7700", nodes[1].URL)
	for text, want := range map[string]string{
		"77000": "limit is 65535", "node:77000": "limit is 65535",
		"ftp://node": "is not the URL of a node", "": "is not the URL of a node", "http://me:secret@node": "password",
	} {
		_, err := attachedNodes([]string{text})
		require.ErrorContains(t, err, want)
	}
}
