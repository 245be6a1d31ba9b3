package lifechain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

func TestEachReleaseOpensOnANewChain(t *testing.T) {
	key := sign.KeyFromSeed([32]byte{1}).Public()
	g := chain.Genesis{
		Network: "chain", Start: time.Unix(2e9, 0).UTC(), SlotLength: time.Second, Keys: [][]byte{key[:]},
		Ledger: release(0).Genesis(kvledger.Genesis{}),
	}
	for version := range 4 {
		_, err := release(version).Open(t.Context(), spec.Node{Genesis: g, Store: store.NewMemory()})
		require.NoError(t, err, "version %d", version)
	}
}
