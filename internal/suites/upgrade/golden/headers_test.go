package golden

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/babe"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/consensus/praos"
	"github.com/synodkit/synod/store"
)

type (
	lotteryRules interface {
		CheckHeader(*chain.Header) error
		CheckLink(parent, h *chain.Header, stake ledger.Epoch) error
	}
	lotterySigner interface {
		Forge(ctx context.Context, parent *chain.Header, slot chain.Slot, stake ledger.Epoch, body func() []byte) (chain.Block, error)
	}
)

// headerSamples returns a signed header of each longest-chain protocol.
func headerSamples(t *testing.T) map[string]string {
	key := sign.KeyFromSeed([32]byte{1})
	own, other := key.Public(), sign.KeyFromSeed([32]byte{2}).Public()
	g := chain.Genesis{Network: "golden", Start: time.Unix(1e9, 0).UTC(), SlotLength: time.Second, Keys: [][]byte{own[:], other[:]}}

	schedule, err := leaderschedule.New(g)
	require.NoError(t, err)
	leader, err := leaderschedule.OpenSigner(schedule, key, store.NewMemory())
	require.NoError(t, err)
	header, err := leader.Sign(t.Context(), chain.Fields{Slot: 1 << 33, BlockNo: 1, Prev: g.Hash(), BodyHash: chain.HashOf(nil)})
	require.NoError(t, err)
	require.NoError(t, schedule.CheckHeader(header))

	praosRules, err := praos.New(g, praos.Params{EpochSlots: 20, PeriodSlots: 25})
	require.NoError(t, err)
	praosSigner, err := praos.OpenSigner(praosRules, key, store.NewMemory())
	require.NoError(t, err)

	babeRules, err := babe.New(g, babe.Params{EpochSlots: 20})
	require.NoError(t, err)
	babeSigner, err := babe.OpenSigner(babeRules, key, store.NewMemory())
	require.NoError(t, err)

	return map[string]string{
		"leaderschedule/header": fmt.Sprintf("%x", header.Bytes()),
		"praos/header":          lastHeader(t, g, praosRules, praosSigner),
		"babe/header":           lastHeader(t, g, babeRules, babeSigner),
	}
}

// lastHeader grows a chain for several epochs. Its tip depends on every lottery and header before it.
func lastHeader(t *testing.T, g chain.Genesis, rules lotteryRules, signer lotterySigner) string {
	var tip *chain.Header
	stake := ledger.GenesisEpoch(g)
	for slot := range chain.Slot(80) {
		b, err := signer.Forge(t.Context(), tip, slot+1, stake, func() []byte { return payload(uint64(slot)) })
		require.NoError(t, err)
		if b.Header != nil {
			require.NoError(t, rules.CheckHeader(b.Header))
			require.NoError(t, rules.CheckLink(tip, b.Header, stake))
			tip = b.Header
		}
	}
	return fmt.Sprintf("%x", tip.Bytes())
}
