// Package genesistap lets a command read the first state of a ledger that tries a genesis under its context,
// and learn its objection to that state.
// Opening the ledger would show that state too, but a program's own Open may have effects elsewhere, and a
// large state would be imported twice. Only package kvledger offers its state, so other ledgers show no owners.
package genesistap
