package salted

import (
	"bytes"
	"encoding/binary"

	"github.com/oasisprotocol/curve25519-voi/primitives/ed25519"

	"github.com/synodkit/synod/chain/sign"
)

// Sign is like d.Sign, and gives the same signature if the salt is 0.
func Sign(d sign.Domain, key sign.PrivateKey, content []byte, salt uint32) sign.Signature {
	if salt == 0 {
		return d.Sign(key, content)
	}
	var added [32]byte
	binary.BigEndian.PutUint32(added[:], salt)
	seed := key.Seed()
	signature, err := ed25519.NewKeyFromSeed(seed[:]).Sign(bytes.NewReader(added[:]), d.Message(content), &ed25519.Options{AddedRandomness: true})
	if err != nil {
		panic(err) // the key, the options and the reader are all valid
	}
	return signature
}
