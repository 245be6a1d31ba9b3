// Package audit finds members of a service whose states differ.
//
// # Concepts
//
// An [Auditor] hashes views of one member's state in the background, and keeps the latest digests by
// the index of the last command. [Dissent] compares those of several members.
//
// # Concurrency
//
// The methods of an Auditor may be called from any task. It has at most one view open.
//
// # Errors
//
// A view that cannot be opened or saved yields no digest.
//
// # Limits
//
// An Auditor keeps 8 digests. Its period is a minute, doubled until it hashes at most 32 MiB per
// minute. Members with different periods therefore still share the boundaries of the longer one.
package audit
