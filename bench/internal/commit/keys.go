//go:build unix

package commit

import (
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
)

// Key returns a node's ed25519 key. It derives the key anew at each call.
func Key(node int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(node + 1)}) }

// Domain returns the domain in which every system signs and verifies.
func Domain() sign.Domain { return sign.Domain{Kind: "bench", Version: 1} }

func idOf(node int) consensus.ID {
	public := Key(node).Public()
	return consensus.ID(public[:])
}
