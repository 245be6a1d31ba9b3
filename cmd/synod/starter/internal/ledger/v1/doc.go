// Package ledger is one version of the chain: its actions, tables and terms. Wallets can import it.
//
// Edit it freely until it is frozen. From then on, every change to what a block does belongs in the
// next version, which begins as a copy of this directory.
package ledger
