package history

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
)

// truncatedKind is the kind of the event that a block records in place of those that it has no room for.
const truncatedKind = "truncated"

// isMark reports whether an item is that event. Any of the lost events might have passed a filter, so every
// filter finds a mark. A transaction is never one, or a sender could write into every account's history.
func isMark(tx chain.Hash, r api.Result) bool {
	return tx == chain.Hash{} && len(r.Events) == 1 && r.Events[0].Kind == truncatedKind
}

func markTerm() term { return word{role: markRole}.term() }
