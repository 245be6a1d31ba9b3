// Package compare measures consensus protocols in the deterministic simulator: whole nodes with the
// same ledger, network, disks, transactions and faults. It knows protocols only by their catalogue
// entries, and writes a table, JSON and an HTML page.
//
// # Concurrency
//
// [Run] runs several simulations at once. Their figures depend on the options alone, but whether a
// run fits into its budget depends on the machine.
//
// # Errors
//
// [Options.Check] names the flag at fault. A run that fails is a [Result] like any other.
//
// # Limits
//
// Of all computation, only signatures and hashing take simulated time: see [Costs].
package compare
