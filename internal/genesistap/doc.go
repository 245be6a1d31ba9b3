// Package genesistap lets a command read the first state of a ledger that tries a genesis under its context.
package genesistap
