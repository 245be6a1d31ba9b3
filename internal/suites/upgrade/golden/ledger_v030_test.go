package golden

import (
	"encoding/hex"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/babe"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

const chainSuffix = ".samples"

// Nodes of different releases must compute the same blocks, and clients must get the same proofs.
func TestReleasedChains(t *testing.T) { requireSamples(t, chainSuffix, chainSamples(t)) }

func requireSamples(t *testing.T, suffix string, today map[string]string) {
	forEachFile(t, suffix, func(t *testing.T, _ string, content []byte) {
		for line := range strings.Lines(string(content)) {
			name, want, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
			require.Equal(t, want, today[name], name)
		}
	})
}

func TestRecordChains(t *testing.T) {
	if *recordTo == "" {
		t.Skip("needs -record")
	}
	save(t, "chains"+chainSuffix, encodeSamples(chainSamples(t)))
}

func chainSamples(t *testing.T) map[string]string {
	all := map[string]string{"babe/rules1/header": babeVersion1Header(t)}
	for _, epochSlots := range []uint64{0, 3} {
		for name, raw := range ledgerSamples(t, notesApp(), epochSlots) {
			all[fmt.Sprintf("kvledger/epoch%d/%s", epochSlots, name)] = hex.EncodeToString(raw)
		}
	}
	return all
}

func babeVersion1Header(t *testing.T) string {
	key := kvledgertest.Key(0)
	own, other := key.Public(), kvledgertest.Key(1).Public()
	g := chain.Genesis{Network: "golden", Start: time.Unix(1e9, 0).UTC(), SlotLength: time.Second, Keys: [][]byte{own[:], other[:]}}
	rules, err := babe.New(g, babe.Params{EpochSlots: 20, FirstVersion: 1})
	require.NoError(t, err)
	signer, err := babe.OpenSigner(rules, key, store.NewMemory())
	require.NoError(t, err)
	return lastHeader(t, g, rules, signer)
}

// ledgerSamples runs each action, an accusation and a migration. A block's body holds its signed
// transactions, their receipts and the state root.
func ledgerSamples(t *testing.T, app kvledger.App[action], epochSlots uint64) map[string][]byte {
	c := kvledgertest.New(t, app, kvledger.Genesis{EpochSlots: epochSlots, Data: []byte("data"), Rules0: true})
	all := map[string][]byte{"genesis": c.Genesis().Ledger}
	keepBlock := func(name string) {
		all[fmt.Sprintf("block%02d/%s", c.Block().Header.BlockNo(), name)] = c.Block().Body
	}
	_, err := c.Accuse(kvledgertest.Key(3).Public())
	require.NoError(t, err)
	keepBlock("accuse")
	for name := range strings.FieldsSeq("write delete stake refuse fail panic exhaust upgrade") {
		_, err := c.Send(kvledgertest.Key(0), action{Name: name})
		require.NoError(t, err)
		keepBlock(name)
	}
	c = kvledgertest.Restart(c, nextNotesApp(app))
	for range 2 {
		c.Advance(time.Minute)
		keepBlock("empty")
	}
	_, err = c.Send(kvledgertest.Key(1), action{Name: "stake"}) // signed for version 1
	require.NoError(t, err)
	keepBlock("migrated")

	for name, read := range provenReads(kvledgertest.Key(0).Public()) {
		proof, err := c.State().Prove(read)
		require.NoError(t, err)
		require.NoError(t, kvledger.Verify(c.Block(), proof, read))
		all["proof/"+name] = proof
	}
	config, err := nextNotesApp(app).Open(t.Context(), spec.Node{Genesis: c.Genesis(), Store: store.NewMemory()})
	require.NoError(t, err)
	for chunk := range config.Encode(c.State()) {
		all["export"] = append(all["export"], chunk...)
	}
	return all
}

func provenReads(account sign.PublicKey) map[string]func(*kvledger.Context) error {
	return map[string]func(*kvledger.Context) error{
		"entry": func(c *kvledger.Context) error {
			balances.Get(c, account)
			return nil
		},
		"absent": func(c *kvledger.Context) error {
			notes.Get(c, noteKey{Title: "absent"})
			return nil
		},
		"range": func(c *kvledger.Context) error {
			for range notes.Range(c, noteKey{Rank: -2}, noteKey{Rank: 2}) {
			}
			return nil
		},
	}
}
