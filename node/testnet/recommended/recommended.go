package recommended

import (
	"github.com/synodkit/synod/node/testnet/agecipher"
	"github.com/synodkit/synod/node/testnet/bech32address"
	"github.com/synodkit/synod/node/testnet/spec"
)

// Apply returns l with a KeyCipher and an AddressCodec. It keeps those that l has set.
func Apply[S, X any](l spec.Ledger[S, X]) spec.Ledger[S, X] {
	if l.KeyCipher == nil {
		l.KeyCipher = agecipher.Cipher{}
	}
	if l.AddressCodec == nil {
		l.AddressCodec = bech32address.Codec{}
	}
	return l
}
