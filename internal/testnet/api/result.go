package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// Result is the receipt that a block records for a transaction.
type Result struct {
	Failure string        `json:"failure,omitempty"` // the kind of failure; empty after success
	Reason  string        `json:"reason,omitempty"`
	Events  []ResultEvent `json:"events,omitempty"`
}

// ResultEvent is an event of a Result.
type ResultEvent struct {
	Kind   string   `json:"kind"`
	Values []string `json:"values,omitempty"`
}

// String returns the result as one printable line.
func (r Result) String() string {
	text := "succeeded"
	if r.Failure != "" {
		text = fmt.Sprintf("failed (%s): %s", r.Failure, r.Reason)
	}
	for _, e := range r.Events {
		text += fmt.Sprintf(", %s %q", e.Kind, e.Values)
	}
	return Printable(text)
}

// ResultReader is a Node whose ledger may record receipts.
type ResultReader interface {
	// Result returns the receipt of an included transaction, or nil if the ledger records none.
	Result(ctx context.Context, t Tx) (*Result, error)
}

// findTx returns a transaction's status with its receipt. It starts again if the block leaves the
// chain between the two.
func (h *handler) findTx(ctx context.Context, id chain.Hash) (Tx, error) {
	var tried Place
	for {
		t, err := stm.Query(ctx, func(tx *stm.Tx) Tx { return h.node.Tx(tx, id) })
		reader, ok := h.node.(ResultReader)
		if err != nil || !ok || t.Block == nil {
			return t, err
		}
		if t.Receipt, err = reader.Result(ctx, t); err == nil || *t.Block == tried {
			return t, err
		}
		tried = *t.Block
	}
}

// Height returns the parameter height of a request, or 0.
func Height(r *http.Request) (chain.BlockNo, error) {
	text := cmp.Or(r.URL.Query().Get("height"), "0")
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, &InvalidError{fmt.Errorf("height is %.80q: want a block number", text)}
	}
	return chain.BlockNo(n), nil
}
