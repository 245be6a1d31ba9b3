// Package tipheaders carries two headers past a function that takes only their tips. It exists for
// programs that give the deprecated chainsel.Chain.Better to a block fetcher: the fetcher has the
// headers, and the chain has the function that compares them.
//
// # Concurrency
//
// All functions are safe for concurrent use. A tip names its header by hash, so all nodes and
// simulations of a process can share one table.
//
// # Limits
//
// The table holds a pair only while a call of [Lend] runs.
package tipheaders
