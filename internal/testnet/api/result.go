package api

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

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
	Hex    []string `json:"hex,omitempty"` // the kind and then the values, if JSON would change one of them
}

// NewEvent returns an event that survives JSON, which replaces bytes that are not UTF-8.
func NewEvent(kind string, values []string) ResultEvent {
	e := ResultEvent{Kind: kind, Values: values}
	all := append([]string{kind}, values...)
	if slices.ContainsFunc(all, func(text string) bool { return !utf8.ValidString(text) }) {
		for _, text := range all {
			e.Hex = append(e.Hex, hex.EncodeToString([]byte(text)))
		}
	}
	return e
}

// Exact returns the arguments of NewEvent.
func (e ResultEvent) Exact() (kind string, values []string) {
	if len(e.Hex) == 0 {
		return e.Kind, e.Values
	}
	var all []string
	for _, digits := range e.Hex {
		text, _ := hex.DecodeString(digits) // NewEvent wrote them
		all = append(all, string(text))
	}
	return all[0], all[1:]
}

// String returns the event as one printable line.
func (e ResultEvent) String() string {
	kind, values := e.Exact()
	return fmt.Sprintf("%s %q", Printable(kind), values)
}

// String returns the result as one printable line.
func (r Result) String() string {
	parts := []string{"succeeded"}
	if r.Failure != "" {
		parts[0] = Printable(fmt.Sprintf("failed (%s): %s", r.Failure, r.Reason))
	}
	for _, e := range r.Events {
		parts = append(parts, e.String())
	}
	return strings.Join(parts, ", ")
}

// ErrReceiptPruned says that the block of an included transaction is gone.
var ErrReceiptPruned = errors.New("its receipt is pruned: ask a node that keeps more blocks")

// ResultReader reads receipts, if the ledger records them.
type ResultReader interface {
	HasReceipts() bool
	// Result returns the receipt of an included transaction, or nil if its block is pruned.
	Result(ctx context.Context, t Tx) (*Result, error)
}

// findTx returns a transaction's status with its receipt. It starts again if the block leaves the
// chain between the two.
func (h *handler) findTx(ctx context.Context, id chain.Hash) (Tx, error) {
	var tried Place
	for {
		t, err := stm.Query(ctx, func(tx *stm.Tx) Tx { return h.node.Tx(tx, id) })
		if err != nil || t.Block == nil {
			return t, err
		}
		if err := h.addReceipt(ctx, &t); err == nil || *t.Block == tried {
			return t, err
		}
		tried = *t.Block
	}
}

// addReceipt completes the status of an included transaction, or marks its receipt as missing.
func (h *handler) addReceipt(ctx context.Context, t *Tx) error {
	if t.Block == nil || !h.node.HasReceipts() {
		return nil
	}
	err := h.receipts.With(ctx, 1, func(ctx context.Context) error {
		receipt, err := h.node.Result(ctx, *t)
		if err == nil {
			t.Receipt = receipt
		}
		return err
	})
	t.ReceiptMissing = t.Receipt == nil
	return err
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
