package api

import (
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

// replyIncluded answers an IncludedError, and reports whether err is one.
func replyIncluded(w http.ResponseWriter, err error) bool {
	included, ok := errors.AsType[*IncludedError](err)
	if ok {
		reply(w, http.StatusBadRequest, txFailure{failure{err.Error()}, included.Tx}, nil)
	}
	return ok
}

// replyUnknown says why a transaction was not found.
func replyUnknown(w http.ResponseWriter, id chain.Hash, t Tx) {
	if t.Reason != "" { // the search itself failed
		refuse(w, http.StatusServiceUnavailable, errors.New(t.Reason))
		return
	}
	text := fmt.Sprintf("%v is unknown here", id)
	if t.SearchedFrom > 0 {
		text += fmt.Sprintf(", or older than the retained history: blocks below %d are pruned or not indexed", t.SearchedFrom)
	}
	reply(w, http.StatusNotFound, txFailure{failure{text}, t}, nil)
}
