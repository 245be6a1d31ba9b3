package ledger

import (
	"context"

	"github.com/synodkit/synod/chain/sign"
)

// Heartbeating is a ledger whose validators show by transactions that their nodes follow the chain.
type Heartbeating[S any] interface {
	// Heartbeat returns the transaction that is due from a key after state s, or nil. A node with a key
	// calls it after each new tip, unless the last result still waits in its mempool. The key may be
	// external, so sign with sign.Domain.SignContext. After an error the node warns and goes on.
	Heartbeat(ctx context.Context, s S, key sign.PrivateKey) ([]byte, error)
}
