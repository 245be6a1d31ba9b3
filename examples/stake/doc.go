// Package stake is a proof-of-stake chain with a token, delegation, slashing and voted upgrades.
// cmd/synod runs it, and docs/guides/build-a-chain.md explains it.
package stake
