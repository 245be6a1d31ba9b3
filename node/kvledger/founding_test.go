package kvledger_test

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

func TestOptionChoosesTheFirstVersion(t *testing.T) {
	first := bank(nil)
	second := first.Next()
	l := second.SpecFrom(0)
	data := []byte("data")
	for _, c := range []struct {
		options spec.Args
		want    kvledger.App[op]
	}{
		{nil, first},
		{spec.Args{"app-version": "0"}, first},
		{spec.Args{"app-version": "1"}, second},
	} {
		raw := must(l.Genesis(spec.Setup{Options: c.options}))
		require.Equal(t, c.want.Genesis(kvledger.Genesis{}), raw)
		require.Equal(t, c.want.Version, l.Wallet.GenesisVersion(chain.Genesis{Ledger: raw}))
		raw = must(l.GenesisWithData(t.Context(), spec.Setup{Options: c.options}, data, io.Discard))
		require.Equal(t, c.want.Genesis(kvledger.Genesis{Data: data}), raw)
	}
	for _, version := range []string{"2", "4294967296"} {
		_, err := l.Genesis(spec.Setup{Options: spec.Args{"app-version": version}})
		require.EqualError(t, err, "app-version is "+version+", want 0 to 1")
	}
	require.Panics(t, func() { second.SpecFrom(2) })
	require.Nil(t, second.Spec().Wallet.GenesisVersion, "other programs sign for their newest version")
}
