package recommended_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/node/testnet/agecipher"
	"github.com/synodkit/synod/node/testnet/bech32address"
	"github.com/synodkit/synod/node/testnet/recommended"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func ExampleApply() {
	l := stake.App().Spec()
	l.Defaults.InitNodes = 7
	l = recommended.Apply(l) // pass this to testnet.Main
	fmt.Println(l.Defaults.Consensus, l.Defaults.InitNodes, l.Defaults.ExclusiveSigner)
	// Output: tendermint 7 true
}

func epochDefault(options []spec.Field) string {
	for _, f := range options {
		if f.Name == "epoch-slots" {
			return f.Default
		}
	}
	return ""
}

func TestAnyLedgerGetsTheGuards(t *testing.T) {
	l := recommended.Apply(core.Spec())
	require.Equal(t, spec.Defaults{
		Consensus: "tendermint", InitNodes: 4, Image: "testnet:local", Variants: map[string]string{"gasper": "gasper-4-4294967296"},
		RequireEra: true, LogEra: true, CheckHost: true, ExclusiveSigner: true, RequireWeights: true, ShortHelp: true,
	}, l.Defaults)
	require.Equal(t, agecipher.Cipher{}, l.KeyCipher)
	require.Equal(t, bech32address.Codec{}, l.AddressCodec)
	require.Equal(t, "0", epochDefault(l.Options), "epochs would turn on the coin's staking")
}

func TestEpochs(t *testing.T) {
	given := stake.App().Spec()
	given.Protocols = append(builtin.Catalog(), catalog.Entry{Name: "lottery", Traits: host.Traits{Forks: true}})
	given.Defaults.ProtocolOptions = map[string]spec.Args{"praos": {"epoch-slots": "9"}, "grandpa-praos": {"other": "1"}}
	l := recommended.Apply(given)
	require.Equal(t, "100", epochDefault(l.Options))
	require.Equal(t, map[string]spec.Args{
		"praos":         {"epoch-slots": "9"},
		"grandpa-praos": {"epoch-slots": "43200", "other": "1"},
		"lottery":       {"epoch-slots": "0"},
	}, l.Defaults.ProtocolOptions)
	require.Equal(t, l.Defaults, recommended.Apply(l).Defaults)

	require.Equal(t, "0", epochDefault(given.Options))
	require.Equal(t, map[string]spec.Args{"praos": {"epoch-slots": "9"}, "grandpa-praos": {"other": "1"}}, given.Defaults.ProtocolOptions)
}

type ownCipher struct{ spec.KeyCipher }

func TestAuthorsValuesAreKept(t *testing.T) {
	given := stake.App().Spec()
	given.KeyCipher = ownCipher{}
	given.Options[0].Default = "7"
	given.Defaults = spec.Defaults{
		Consensus: "jolteon", InitNodes: 1, Image: "mine:1", Variants: map[string]string{"gasper": "gasper-8-8"},
		RequireEra: true, LogEra: true, CheckHost: true, ExclusiveSigner: true, RequireWeights: true, ShortHelp: true,
	}
	l := recommended.Apply(given)
	require.Equal(t, given.Defaults, l.Defaults)
	require.Equal(t, "7", epochDefault(l.Options))
	require.Equal(t, ownCipher{}, l.KeyCipher)
}

func TestAuthorsProtocolsAreKept(t *testing.T) {
	all := builtin.Catalog()
	mine := catalog.Entry{Name: "mine"}
	for _, c := range []struct {
		protocols catalog.Catalog
		want      string
		variants  int
	}{
		{append(builtin.Catalog(), mine), "tendermint", 1},
		{append(catalog.Catalog{mine}, all...), "mine", 1},
		{all[:2], "leaderschedule", 0},
		{catalog.Catalog{{Name: "gasper"}}, "gasper", 0},
	} {
		l := core.Spec()
		l.Protocols = c.protocols
		defaults := recommended.Apply(l).Defaults
		require.Equal(t, c.want, defaults.Consensus)
		require.Len(t, defaults.Variants, c.variants)
	}
}
