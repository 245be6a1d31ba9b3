// Package tabletest runs one instance of a table, while a test plays its host and all its peers.
//
// # Concepts
//
// [Run] starts a [Member] on a simulated disk and clock. The script gives it messages, lets time pass,
// stalls its disk or restarts it, and states what it must have sent. [Replace] injects a bug, to show
// that a script can fail. For a host.Family, make the table from an assure.Epoch, and begin with
// host.Applied{Restored: true}, as the host does after each start.
//
// # Concurrency
//
// A script runs on one task. Each action returns once the member is at rest.
//
// # Errors
//
// Run returns the first unmet expectation, or the error with which the rules have ended.
//
// # Limits
//
// There is no host: nothing is signed, admitted or replayed, and only the script answers requests.
// Each action takes a simulated microsecond. To script several members, use assure.Script.
package tabletest
