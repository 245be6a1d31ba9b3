package checkpoint

import (
	"encoding/binary"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
)

// Certificate is a final block with the signatures of sequencers. The block's hash commits to the state.
type Certificate struct {
	Block      chain.Tip
	Signatures map[sign.PublicKey]sign.Signature
}

// domain keeps these signatures apart from all others. A remote signer signs the kinds below "app/".
func domain(g chain.Genesis) sign.Domain {
	return sign.Domain{Kind: "app/checkpoint", Version: 1, Genesis: g.Hash()}
}

func signedBytes(block chain.Tip) []byte {
	return binary.BigEndian.AppendUint64(block.Point.Hash[:], uint64(block.BlockNo))
}

// Valid reports whether more than two thirds of the sequencers have signed the block.
func (c Certificate) Valid(g chain.Genesis) bool {
	signed, d := 0, domain(g)
	for _, raw := range g.Keys {
		key := sign.PublicKey(raw)
		if signature, found := c.Signatures[key]; found && d.Verify(key, signedBytes(c.Block), signature) == nil {
			signed++
		}
	}
	return 3*signed > 2*len(g.Keys)
}
