package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/store"
)

// No peer may pass for a member, or end a node with a claim that the node has not signed.
func TestMemberAnswersNeedTheirSignatures(t *testing.T) {
	ours, theirs := sign.KeyFromSeed([32]byte{1}), sign.KeyFromSeed([32]byte{2})
	a, b := ours.Public(), theirs.Public()
	g := chain.Genesis{Network: "test", Start: time.Unix(1e9, 0).UTC(), SlotLength: time.Second, Keys: [][]byte{a[:], b[:]}}
	m := newMembers(eraseSettings(Config[int, int]{Genesis: g, Store: store.NewMemory(), Engine: &Engine{}}), nil)
	require.NoError(t, m.openClaims(t.Context()))
	claim := func(key sign.PrivateKey) storeClaim {
		c, err := m.claims.claimOwn(t.Context(), key)
		require.NoError(t, err)
		return c
	}
	good := memberAnswer{Member: 1, Proof: m.domain.Sign(theirs, []byte("peer")), Store: claim(theirs), Remembered: claim(ours)}
	require.NoError(t, m.verifyAnswer("peer", 0, good))
	require.Error(t, m.verifyAnswer("another", 0, good))
	for name, alter := range map[string]func(*memberAnswer){
		"no such member":      func(a *memberAnswer) { a.Member = 2 },
		"another member":      func(a *memberAnswer) { a.Member = 0 },
		"a higher generation": func(a *memberAnswer) { a.Store.Generation++ },
		"an invented store":   func(a *memberAnswer) { a.Remembered.ID++ },
		"its claim as ours":   func(a *memberAnswer) { a.Remembered = a.Store },
	} {
		answer := good
		alter(&answer)
		require.Error(t, m.verifyAnswer("peer", 0, answer), name)
	}
}
