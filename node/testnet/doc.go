// Package testnet gives a ledger a complete command-line program: a local network with load and
// faults, single nodes for other machines, a wallet, an HTTP interface, scenario files and a
// simulated comparison of consensus protocols.
//
// Describe the ledger with package spec, and call [Main]. cmd/synod is such a program;
// docs/guides/run-a-testnet.md is its manual.
//
// # Concurrency
//
// [Run] returns after all that it started has ended, except a write to an output that nobody reads.
// It configures go-log for the whole process. While it serves, it queues the standard log if that goes to stderr.
// Nodes in child processes are the same executable with other arguments, so the program must pass
// its arguments on unchanged.
//
// # Errors
//
// [Run] returns what [Main] prints: the flag, file or finding that made the command fail.
//
// # Limits
//
// One command runs at most 50 nodes, and compare 100.
// The HTTP interface has no authentication. The package links
// net/http/pprof, which registers itself on http.DefaultServeMux; no node serves that mux.
package testnet
