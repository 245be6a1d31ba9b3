package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/up"
	"github.com/synodkit/synod/node/testnet/spec"
)

func TestOptionsMayBeNamedLikeAnyUnreservedFlag(t *testing.T) {
	for _, path := range []string{"", "up", "scenario", "init", "compare", "genesis assemble"} {
		p := &program{app: cointest.App()}
		p.app.Options = nil
		cmd, _, _ := p.newCommand().Find(strings.Fields(path))
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !slices.Contains(strings.Fields(reservedFlags), f.Name) {
				p.app.Options = append(p.app.Options, spec.Field{Name: f.Name, Kind: spec.Text})
			}
		})
		require.NotEmpty(t, p.app.Options)
		cmd, _, _ = p.newCommand().Find(strings.Fields(path))
		require.NoError(t, p.invalid)
		for _, option := range p.app.Options {
			require.NoError(t, cmd.ParseFlags([]string{"--" + option.Name, "any text"}))
			require.Contains(t, cmd.UsageString(), "--synod-"+option.Name)
		}
	}
}

func TestDisplacedFlagsStayApart(t *testing.T) {
	p, cmd, s := &program{app: cointest.App()}, new(cobra.Command), new(up.Settings)
	p.settingsFlags(cmd.Flags(), s)
	options := p.fieldFlags(cmd, []spec.Field{{Name: "cors"}, {Name: "halt-at", Kind: spec.Number}, {Name: "rules"}, {Name: "synod-rules"}})
	require.NoError(t, cmd.ParseFlags(strings.Fields("--cors mine --synod-cors * --halt-at 7 --synod-synod-rules 1")))
	require.Equal(t, spec.Args{"cors": "mine", "halt-at": "7"}, options())
	require.Equal(t, []string{"*"}, s.CORS)
	require.Zero(t, s.HaltAt)
	require.False(t, s.Explicit("halt-at"), "the ledger's option would clear the node's stored setting")
	require.True(t, s.Explicit("rules"))
}

func TestFieldsKeepTheirValuesBesideTheStatus(t *testing.T) {
	shown := withStatus(api.Transfer{Fields: map[string]json.RawMessage{"final": []byte("7")}}, api.Tx{Stage: api.Included, Final: true})
	require.Equal(t, "7", shown.Text("final"))
	require.Equal(t, "included", shown.Text("stage"))
}
