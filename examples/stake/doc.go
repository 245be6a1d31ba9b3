// Package stake is a proof-of-stake chain with a token, delegation, slashing and voted upgrades.
// A new chain should begin with the rules of [AppV2]; the example of [Extend] shows how.
package stake
