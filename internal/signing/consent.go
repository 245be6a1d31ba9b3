package signing

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
)

// Consents returns the domain in which a voting key signs the public key of its owner.
func Consents(genesis chain.Hash) sign.Domain {
	return sign.Domain{Kind: "kvledger/owner", Version: 1, Genesis: genesis}
}
