package ledger

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
)

// ErrLocal marks a failure of this node, such as a read error. Wrap it in the error of Apply or
// Decode: the node then stops, blames nobody, and applies the same block again after a restart.
var ErrLocal = errors.New("ledger: local failure")

// States keeps a ledger's final states on disk. The node then stores no encoded snapshots, and uses
// Encode and Decode for state sync only. Apply still returns immutable values, many of which never
// become final, so it should keep its changes in memory.
type States[S any] interface {
	// Save makes the state after a final block durable. One task calls it, about every
	// SnapshotEvery blocks, while others use s and its descendants. Heights rise, but after a crash
	// the node may resume from any unreleased state and save heights again. It also saves the result
	// of Decode after state sync. After a rollback, the state of a height may differ from the one
	// saved before, and replaces it. An error stops the node.
	Save(ctx context.Context, at chain.Tip, s S) error

	// Load returns a state that was saved and not released. Wrap [ErrLocal] in the error of a failed
	// read, which stops the start. After any other error the node tries an older state. It forgets this
	// one at once if the error wraps store.ErrNotFound or fs.ErrNotExist, and otherwise at the next Save.
	Load(ctx context.Context, at chain.Tip) (S, error)

	// Release allows the states of all heights below before to be deleted.
	Release(ctx context.Context, before chain.BlockNo) error
}
