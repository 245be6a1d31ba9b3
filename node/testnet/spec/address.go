package spec

import "github.com/synodkit/synod/chain/sign"

// AddressCodec writes and reads the form of an address that has a checksum, as docs/formats.md states it.
// Package node/testnet/bech32address has the default.
type AddressCodec interface {
	// Prefix returns the lower-case letters and digits with which every address begins.
	Prefix() string
	// Encode returns the address of a key.
	Encode(key sign.PublicKey) string
	// Decode is the inverse of Encode. Its error is shown to the user.
	Decode(text string) (sign.PublicKey, error)
}

// AddressReplacer gets an address as a user has written it, and returns the text to take its place.
type AddressReplacer func(address string) (string, error)
