package api

import (
	"context"
	"fmt"
	"strings"

	"github.com/synodkit/synod/chain"
)

// PrefixMin is the length of the short hashes that commands and the dashboard print.
const PrefixMin = 8

// HashPrefix returns the lower-case digits of a hash or its beginning, and whether text is one.
func HashPrefix(text string) (digits string, ok bool) {
	digits = strings.TrimPrefix(strings.ToLower(text), "0x")
	return digits, len(digits) >= PrefixMin && len(digits) <= 2*len(chain.Hash{}) && strings.Trim(digits, "0123456789abcdef") == ""
}

// txHash returns the transaction that a hash or an unambiguous prefix names.
func (h *handler) txHash(ctx context.Context, text string) (id chain.Hash, _ error) {
	digits, isPrefix := HashPrefix(text)
	switch err := id.UnmarshalText([]byte(digits)); {
	case err == nil:
		return id, nil
	case !isPrefix:
		return id, &InvalidError{fmt.Errorf("%.80q: want a hash, or at least its first %d digits", text, PrefixMin)}
	}
	switch found, err := h.node.TxsWithPrefix(ctx, digits, 2); {
	case err != nil:
		return id, err
	case len(found) == 0:
		return id, NotFound("no pending or included transaction begins with %s; a queued or refused one needs its whole hash", digits)
	case len(found) > 1:
		return id, &InvalidError{fmt.Errorf("both %v and %v begin with %s: give more digits", found[0], found[1], digits)}
	default:
		return found[0], nil
	}
}

// indexedDigits is how much of a hash a node's index of transactions holds.
const indexedDigits = 40

// isMistyped reports whether the index has taken a hash for another that differs only in later digits.
// A receipt rules that out, since it comes from the block.
func (h *handler) isMistyped(ctx context.Context, t Tx) bool {
	if t.Block == nil || t.Receipt != nil {
		return false
	}
	found, _ := h.node.TxsWithPrefix(ctx, t.Hash.String()[:indexedDigits], 1) // without the block, the index's answer stands
	return len(found) > 0 && found[0] != t.Hash
}
