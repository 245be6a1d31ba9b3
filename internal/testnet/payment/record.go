package payment

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
)

// record is a payment that has a nonce.
type record struct {
	Digest  chain.Hash   `json:"digest"`
	Genesis chain.Hash   `json:"genesis"`
	Era     uint64       `json:"era,omitempty"` // in which From and Final hold
	Nonce   uint64       `json:"nonce"`
	Salt    int64        `json:"salt"`              // see Order.Sign
	From    uint64       `json:"from"`              // no block below this height has spent the nonce
	IDs     []chain.Hash `json:"ids"`               // of all that were signed for it, with that nonce
	Foreign []chain.Hash `json:"foreign,omitempty"` // of those that an equal payment had signed first
	Expires int64        `json:"expires"`           // the last block time of any of them
	Final   *api.Tx      `json:"final,omitempty"`
	Signed  [][]byte     `json:"signed,omitempty"`  // see Order.KeepSigned
	Batched bool         `json:"batched,omitempty"` // its first transaction is under batchPrefix
}

func (r *record) signed(id chain.Hash) []byte {
	for _, raw := range r.Signed {
		if chain.HashOf(raw) == id {
			return raw
		}
	}
	return nil
}

// newestSigned returns the last transaction that was signed for the payment, or nil if the record keeps none.
func (r *record) newestSigned() []byte {
	if len(r.IDs) == 0 {
		return nil
	}
	return r.signed(r.IDs[len(r.IDs)-1])
}

// checksumPrefix begins an encoded record, whose first key holds a hash of the payment's name and of all
// later bytes. Releases up to v0.5.0 ignore that key, and write none.
const checksumPrefix = `{"checksum":"`

var errDamaged = errors.New("its record is damaged, so find out from the chain whether it has run before you pay under another name")

func (r *record) encode(name string) []byte {
	object, _ := json.Marshal(r) // a record always encodes
	return withChecksum(name, object[1:])
}

// withChecksum returns a JSON object, given all but its opening brace.
func withChecksum(name string, fields []byte) []byte {
	sum := chain.HashOf(append([]byte(name), fields...))
	return fmt.Appendf(nil, `%s%v",%s`, checksumPrefix, sum, fields)
}

// decodeRecord refuses damage, since a payment with a wrong nonce, expiry or ID could be made again.
func decodeRecord(name string, raw []byte) (*record, error) {
	if bytes.HasPrefix(raw, []byte(checksumPrefix)) {
		_, fields, _ := bytes.Cut(raw, []byte(","))
		if !bytes.Equal(raw, withChecksum(name, fields)) {
			return nil, errDamaged
		}
	}
	r := new(record)
	if err := json.Unmarshal(raw, r); err != nil {
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	if !r.listsAllSigned() { // this is all that protects a record without a checksum
		return nil, errDamaged
	}
	return r, nil
}

// listsAllSigned reports whether the record has a transaction's ID, and has that of each transaction in Signed.
func (r *record) listsAllSigned() bool {
	ids := slices.Concat(r.IDs, r.Foreign)
	for _, raw := range r.Signed {
		if !slices.Contains(ids, chain.HashOf(raw)) {
			return false
		}
	}
	return len(ids) > 0
}
