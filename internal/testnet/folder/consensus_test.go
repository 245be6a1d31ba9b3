package folder

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
)

// Up to v0.8.0, init named no protocol, and a node without the flag took the first of the program's list.
func TestOnlyANewNetworkGetsTheDefaultProtocol(t *testing.T) {
	a, err := app.New(core.Spec())
	require.NoError(t, err)
	old, err := home.Create(filepath.Join(t.TempDir(), "old"), a.Params(home.Params{Nodes: 2, Slot: time.Second, Start: time.Unix(1e9, 0), Transport: "tcp"}, nil))
	require.NoError(t, err)
	choose := func(flag string, places ...Place) string {
		name, err := ChooseConsensus(t.Context(), a, flag, old.Genesis, places...)
		require.NoError(t, err)
		return name
	}
	unnamed := Place{Home: old.NodeDir(0)}
	require.Equal(t, "tendermint", choose(""))
	require.Equal(t, "leaderschedule", choose("", unnamed))
	require.Equal(t, "raft", choose("raft", unnamed))
	require.NoError(t, home.RecordConsensus(old.NodeDir(1), "tendermint"))
	require.Equal(t, "tendermint", choose("", unnamed), "a neighbour runs it")
}
