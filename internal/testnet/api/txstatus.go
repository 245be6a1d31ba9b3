package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/synodkit/synod/chain"
)

// IncludedError answers the retry of a transaction that is in a block. It is sent in an [InvalidError],
// because clients rely on status 400 to tell a replay from a new payment.
type IncludedError struct{ Tx Tx }

// Error names the block.
func (e *IncludedError) Error() string {
	return fmt.Sprintf("included: %v is in block %d already", e.Tx.Hash, e.Tx.Block.Height)
}

// txFailure is an error response that also carries a transaction's status.
type txFailure struct {
	failure
	Tx
}

// replyInvalid refuses a submission. If the transaction is in a block, or may be in one that the node
// cannot search, the answer says so.
func (h *handler) replyInvalid(ctx context.Context, w http.ResponseWriter, id chain.Hash, err error) {
	var body any = failure{err.Error()}
	if t, ok := h.history(ctx, id, err); ok {
		_ = h.addReceipt(ctx, &t) // the refusal stands even if this fails
		body = txFailure{failure{err.Error()}, t}
	}
	reply(w, http.StatusBadRequest, body, nil)
}

// history returns the status of a transaction that was refused as invalid, and whether it is in a
// block or may be in one that the node cannot search.
func (h *handler) history(ctx context.Context, id chain.Hash, refusal error) (t Tx, ok bool) {
	if included, ok := errors.AsType[*IncludedError](refusal); ok {
		return included.Tx, true
	}
	if _, invalid := errors.AsType[*InvalidError](refusal); invalid {
		t, _ = h.findTx(ctx, id) // the refusal stands even if this fails
	}
	return t, t.SearchedFrom > 0
}

// replyUnknown says why a transaction was not found.
func replyUnknown(w http.ResponseWriter, id chain.Hash, t Tx) {
	if t.Reason != "" { // the search itself failed
		refuse(w, http.StatusServiceUnavailable, errors.New(t.Reason))
		return
	}
	text := id.String() + " is unknown here"
	if t.SearchedFrom > 0 {
		text += fmt.Sprintf(", or older than the retained history: blocks below %d are pruned or not indexed", t.SearchedFrom)
	}
	reply(w, http.StatusNotFound, txFailure{failure{text}, t}, nil)
}
