package txformat

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/sign"
)

// An account's transaction is one of two CBOR arrays. The signature covers all bytes before it.
const (
	SignedItems  = 7 // version, sender, nonce, fee, action, arguments, signature
	LimitedItems = 9 // SignedItems with budget and expiry before the signature; not both are 0
)

// Envelope has the fields of kvledger.Envelope, which explains them and converts to it.
type Envelope struct {
	Genesis chain.Hash
	Key     sign.PrivateKey
	Nonce   uint64
	Fee     uint64
	Budget  uint32
	Expires int64
}

// Domain returns the domain in which the transactions of a chain are signed.
func Domain(genesis chain.Hash) sign.Domain {
	return sign.Domain{Kind: "kvledger/tx", Version: 1, Genesis: genesis}
}

// Sign returns the transaction of an action with encoded arguments. e.Key must be set.
func Sign(e Envelope, version uint32, action string, args []byte) []byte {
	items := SignedItems
	if e.Budget != 0 || e.Expires != 0 {
		items = LimitedItems
	}
	sender := e.Key.Public()
	b := cbor.AppendUint(cbor.AppendArray(nil, items), uint64(version))
	b = cbor.AppendUint(cbor.AppendUint(cbor.AppendBytes(b, sender[:]), e.Nonce), e.Fee)
	b = cbor.AppendBytes(cbor.AppendText(b, action), args)
	if items == LimitedItems {
		b = cbor.AppendInt(cbor.AppendUint(b, uint64(e.Budget)), e.Expires)
	}
	return cbor.AppendBytes(b, Domain(e.Genesis).Sign(e.Key, b))
}
