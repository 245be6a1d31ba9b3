// Package logrules has the state and rules that any protocol of a host.LogFamily needs to meet the
// contract of package replog. With it, a protocol's own table holds only elections and replication.
//
// # Concepts
//
// A [Log] is the entries, the voters that they name, the commit index and the host's snapshots.
// [Requests] is a leader's dealings with the host: read barriers, leadership transfers and the reasons
// for declining. [PerPeer] holds a value for each other member.
//
// Declare them in the table's New, and end the table with [Rules]. Give the host.Spec its reasons
// with [Listed]. Packages zab and kraft are examples, and docs/guides/write-a-consensus-protocol.md has the steps.
//
// # Concurrency
//
// All values belong to the rules of one member. Guards may call the methods that return something
// and are not documented to change or report anything.
//
// # Errors
//
// Requests that no rule accepts are declined with a replog.Cause. [CheckLogs] and [CheckLeader] are
// invariants for a host.Spec.
//
// # Limits
//
// A leader has at most 16,384 uncommitted entries. There are no leases: every read takes a round trip,
// which concurrent reads share. PerPeer.Set copies the values of all members.
package logrules
