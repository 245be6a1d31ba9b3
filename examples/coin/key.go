package coin

import (
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/smallorder"
)

// smallOrder tells the keys for which signatures can be made without a secret: the points of order 1, 2, 4 and 8, in every encoding that
// ZIP 215 accepts. Everybody could spend from such an account, and could change a transfer's bytes under way.
func smallOrder(key sign.PublicKey) bool {
	return smallorder.Is(key)
}
