package bech32address

import (
	"errors"
	"fmt"
	"strings"

	"github.com/btcsuite/btcd/btcutil/bech32"

	"github.com/synodkit/synod/chain/sign"
)

const (
	readablePart = "synod"
	prefix       = readablePart + "1"
	length       = len(prefix) + 52 + 6 // the key in groups of five bits, and the checksum
)

// Codec implements spec.AddressCodec.
type Codec struct{}

// Prefix returns "synod1", with which every address begins.
func (Codec) Prefix() string { return prefix }

// Encode returns the address of a key, in lower case.
func (Codec) Encode(key sign.PublicKey) string {
	groups, _ := bech32.ConvertBits(key[:], 8, 5, true) // fails only for other widths
	text, _ := bech32.EncodeM(readablePart, groups)     // fails only for groups of more than five bits
	return text
}

// Decode returns the key of an address that is all in lower or all in upper case.
func (Codec) Decode(text string) (none sign.PublicKey, _ error) {
	if len(text) < len(prefix) || !strings.EqualFold(text[:len(prefix)], prefix) {
		return none, errors.New("the address does not begin with " + prefix)
	}
	if len(text) != length {
		return none, fmt.Errorf("the address has %d bytes, want %d", len(text), length)
	}
	part, groups, version, err := bech32.DecodeGeneric(text)
	switch {
	case errors.Is(err, bech32.ErrMixedCase{}):
		return none, errors.New("the address mixes upper and lower case")
	case err != nil, version != bech32.VersionM, part != readablePart: // the library's error holds the fitting checksum
		return none, errors.New("the address fails its checksum, so a character is wrong")
	}
	raw, err := bech32.ConvertBits(groups, 5, 8, false)
	if err != nil {
		return none, errors.New("the address has bits beyond its key")
	}
	return sign.ParsePublicKey(raw)
}
