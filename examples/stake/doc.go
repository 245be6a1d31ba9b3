// Package stake is a proof-of-stake chain with a token, delegation, slashing and voted upgrades.
package stake
