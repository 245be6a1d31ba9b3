// Package boltkv is an example of a service.Durable machine: a map of keys to values in bbolt. Copy it, and
// replace its commands. docs/guides/bring-your-own-database.md explains it.
//
// # Concurrency
//
// The replica calls the machine's methods. Any goroutine may call Get, which sees only committed commands.
// Close the machine after its replica.
//
// # Errors
//
// A key or a value beyond the limits is rejected. An error of bbolt stops the replica.
//
// # Limits
//
// A key has 1 to 32,768 bytes, and a value up to 4 MiB. A restore needs disk space for the old and the new state.
// Beyond 64 GiB, or 256 MiB on Windows and 32-bit systems, a Commit that enlarges bbolt's memory map waits until
// open snapshots are saved.
package boltkv
