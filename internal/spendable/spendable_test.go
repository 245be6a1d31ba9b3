package spendable

import (
	"crypto/ed25519"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestIs(t *testing.T) {
	for i := range byte(100) {
		seed := [32]byte{i}
		require.True(t, Is([32]byte(ed25519.NewKeyFromSeed(seed[:]).Public().(ed25519.PublicKey))))
	}
	require.False(t, Is([32]byte{}), "a point of order 4")
	require.False(t, Is([32]byte{1}), "the neutral point")
	require.False(t, Is([32]byte{2}), "no point has y = 2")
}
