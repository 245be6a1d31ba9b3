// Package cointest gives tests the testnet's coin ledger without its type parameters. Each package
// that instantiates a node takes seconds longer to compile, so tests share this instance.
package cointest
