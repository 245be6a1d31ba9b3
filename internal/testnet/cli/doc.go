// Package cli is the command line of a testnet program. It also writes a Compose file or Kubernetes
// manifests for a new network, and never replaces an existing one.
//
// A command prints JSON, the lines that scripts read, or a page of package display for a person. The
// first two never change. The files page_*.go lay out a ledger's transactions, blocks and values.
//
// # Concurrency
//
// Commands that run nodes configure go-log for the whole process. Those that serve write their
// output through package logqueue, so that a reader that hangs cannot stop them.
//
// # Errors
//
// An error names the flag, the file or the finding that is its cause. [Report] prints it.
//
// # Limits
//
// Commands reach a node over its HTTP interface only. In Kubernetes each node has a StatefulSet of
// its own, because the pods of one set cannot mount different Secrets, and no validator should be
// able to read another's key.
package cli
