package agecipher

import (
	"io"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"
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

func TestDecryptIgnoresSpacesAroundLines(t *testing.T) {
	recipient, err := age.NewScryptRecipient("passphrase")
	require.NoError(t, err)
	recipient.SetWorkFactor(1) // Encrypt's factor takes a second for each use
	var text strings.Builder
	armored := armor.NewWriter(&text)
	w, err := age.Encrypt(armored, recipient)
	require.NoError(t, err)
	_, err = io.WriteString(w, "key")
	require.NoError(t, err)
	require.NoError(t, w.Close())
	require.NoError(t, armored.Close())

	for _, ending := range []string{"\n", "  \n", "\t\r\n", "\n    ", "\n\u00a0", "\n\n", " \n \n "} {
		plain, err := Cipher{}.Decrypt(strings.ReplaceAll(text.String(), "\n", ending), "passphrase")
		require.NoError(t, err, "%q", ending)
		require.Equal(t, "key", string(plain))
	}
	_, err = Cipher{}.Decrypt(strings.ReplaceAll(text.String(), "\n", "\n> "), "passphrase")
	require.ErrorContains(t, err, "corrupt")
}
