package coin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
)

func TestSendersThatShareASlotKeepTheirAddresses(t *testing.T) {
	first, second := sign.PublicKey{0: 255, 1: 255}, sign.PublicKey{0: 255, 1: 255, 31: 1}
	for _, cache := range []*senderCache{nil, new(senderCache)} {
		for _, key := range []sign.PublicKey{{}, first, first, second, first} {
			require.Equal(t, AddressOf(key), cache.addressOf(key))
		}
	}
}
