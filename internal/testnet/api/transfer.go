package api

import (
	"encoding/json"
	"fmt"
	"maps"

	"github.com/synodkit/synod/chain"
)

// Transfer is one transaction. In JSON its fields stand beside the hash.
type Transfer struct {
	Hash    chain.Hash
	Fields  map[string]json.RawMessage // action, from, nonce and the ledger's own; may be empty
	Receipt *Result                    // in a block of a ledger that records receipts
}

// receiptKey has an underscore, which no field of an action can have.
const receiptKey = "tx_receipt"

// MarshalJSON implements json.Marshaler.
func (t Transfer) MarshalJSON() ([]byte, error) {
	all := map[string]json.RawMessage{"hash": fmt.Appendf(nil, "%q", t.Hash)}
	maps.Copy(all, t.Fields)
	if t.Receipt != nil {
		all[receiptKey], _ = json.Marshal(t.Receipt) // a Result always encodes
	}
	return json.Marshal(all)
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *Transfer) UnmarshalJSON(raw []byte) error {
	if err := json.Unmarshal(raw, &t.Fields); err != nil {
		return err
	}
	if receipt, ok := t.Fields[receiptKey]; ok {
		delete(t.Fields, receiptKey)
		if err := json.Unmarshal(receipt, &t.Receipt); err != nil {
			return err
		}
	}
	hash, ok := t.Fields["hash"]
	if !ok {
		return nil
	}
	delete(t.Fields, "hash")
	return json.Unmarshal(hash, &t.Hash)
}

// Text returns a field's value without JSON quoting, or "" if there is none.
func (t Transfer) Text(field string) string {
	var s string
	if json.Unmarshal(t.Fields[field], &s) == nil {
		return s
	}
	return string(t.Fields[field])
}
