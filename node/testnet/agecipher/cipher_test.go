package agecipher

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// The commands' tests cover the round trip, which is costly.
func TestBadInput(t *testing.T) {
	_, err := Cipher{}.Encrypt([]byte("key"), "")
	require.ErrorContains(t, err, "empty")
	_, err = Cipher{}.Decrypt("no armor", "passphrase")
	require.ErrorContains(t, err, "corrupt")
}
