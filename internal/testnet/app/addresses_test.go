package app

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/testnet/agecipher"
	"github.com/synodkit/synod/node/testnet/bech32address"
	"github.com/synodkit/synod/node/testnet/spec"
)

func plainLedger() spec.Ledger[int, int] {
	return spec.Ledger[int, int]{
		Name: "plain",
		Open: func(context.Context, spec.Node) (node.Config[int, int], error) { return node.Config[int, int]{}, nil },
	}
}

func TestPlainLedgerHasAChecksumAndACipher(t *testing.T) {
	a, err := New(plainLedger())
	require.NoError(t, err)
	require.Equal(t, agecipher.Cipher{}, a.KeyCipher)

	key := sign.KeyFromSeed([32]byte{1}).Public()
	checksummed := bech32address.Codec{}.Encode(key)
	require.Equal(t, checksummed, a.ChecksumAddress(key.String()))
	for _, text := range []string{checksummed, key.String()} {
		address, err := a.ParseAddress(text)
		require.NoError(t, err)
		require.Equal(t, key.String(), address, "the ledger gets only hexadecimal digits")
	}
}

type ownCipher struct{ spec.KeyCipher }

type ownCodec struct{ bech32address.Codec }

func TestLedgerKeepsItsOwnFormats(t *testing.T) {
	l := plainLedger()
	l.KeyCipher, l.AddressCodec = ownCipher{}, ownCodec{}
	a, err := New(l)
	require.NoError(t, err)
	require.Equal(t, ownCipher{}, a.KeyCipher)
	require.Equal(t, ownCodec{}, a.codec)

	l = plainLedger()
	l.Wallet.Address, l.Wallet.CheckAddress = sign.PublicKey.String, checkHexAddress
	a, err = New(l)
	require.NoError(t, err)
	require.Empty(t, a.ChecksumAddress(sign.KeyFromSeed([32]byte{1}).Public().String()))
}
