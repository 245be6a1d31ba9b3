package usage

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestHelpListsSwitchesWithoutAValue(t *testing.T) {
	for _, line := range []string{"send --help", "help send"} {
		root := &cobra.Command{Use: "wallet"}
		root.PersistentFlags().Bool("json", false, "print JSON")
		send := &cobra.Command{Use: "send", Run: func(*cobra.Command, []string) {}}
		send.Flags().Bool("wait", true, "wait for a block")
		root.AddCommand(send)
		var out strings.Builder
		root.SetOut(&out)
		root.SetArgs(strings.Fields(line))
		_, err := Execute(t.Context(), root)
		require.NoError(t, err)
		require.Contains(t, out.String(), "  -h, --help   help for send\n")
		require.Contains(t, out.String(), "      --wait   wait for a block (default true)\n")
		require.Contains(t, out.String(), "      --json   print JSON\n")
	}
}
