package api

import "github.com/synodkit/synod/chain"

// Ledger is the body of /ledger: what an explorer needs to know of a node's ledger.
type Ledger struct {
	Name      string              `json:"name"`
	Tables    []string            `json:"tables"`    // keys for /query
	Addresses map[string][]string `json:"addresses"` // by action, the fields that hold an address
	Genesis   chain.Hash          `json:"genesis"`

	ChecksumAddresses bool `json:"checksum_addresses,omitempty"` // the routes also take addresses with a checksum
}
