package salted_test

import (
	"crypto/ed25519"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/salted"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// Two signatures that share their first half, R, would reveal the key.
func TestSignaturesAreValidAndShareNoNonce(t *testing.T) {
	d := sign.Domain{Kind: "test", Version: 1}
	key := sign.KeyFromSeed([32]byte{1})
	public := key.Public()
	nonces := map[string]bool{}
	for _, content := range [][]byte{{1}, {2}} {
		require.Equal(t, d.Sign(key, content), salted.Sign(d, key, content, 0))
		for salt := range uint32(3) {
			signature := salted.Sign(d, key, content, salt)
			require.Equal(t, signature, salted.Sign(d, key, content, salt))
			require.NoError(t, d.Verify(public, content, signature))
			require.True(t, ed25519.Verify(public[:], d.Message(content), signature))
			nonces[string(signature[:32])] = true
		}
	}
	require.Len(t, nonces, 6)
}
