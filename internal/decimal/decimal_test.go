package decimal

import (
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestFlags(t *testing.T) {
	root, sub := new(cobra.Command), new(cobra.Command)
	root.AddCommand(sub)
	number, name := sub.Flags().Int64("number", 0, ""), sub.Flags().String("name", "", "")
	Flags(root)
	for text, want := range map[string]int64{
		"0100": 100, "009": 9, "-010": -10, "+010": 10, "0_10": 10, "0": 0, "000": 0, "1_000": 1000, "0x10": 16, "0o10": 8,
		"1,000,000": 1e6, "-1,000,000": -1e6,
	} {
		require.NoError(t, sub.ParseFlags([]string{"--number", text, "--name", text}))
		require.Equal(t, want, *number, text)
		require.Equal(t, text, *name)
	}
	for _, text := range []string{"", "00x10", "0-1", "1.5", "0_", "1,5", "1,00,000"} {
		require.Error(t, sub.Flags().Set("number", text), text)
	}
	require.ErrorContains(t, sub.Flags().Set("number", "1,000"), "is ambiguous")
}
