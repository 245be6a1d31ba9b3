// Command plant measures package assure. It puts one bug at a time into a protocol, verifies the protocol
// until the first finding, and prints the score. Run it in the root of the module:
//
//	go run ./internal/plant
//	go run ./internal/plant -run raft-lease -v
//
// # Concepts
//
// A bug in bugs.json replaces texts that occur once in their files. The compiler sees the edits through
// an overlay, so the sources stay as they are. Each protocol must first pass without a bug. Guards are
// not deleted, and only a counterexample counts as a finding.
//
// # Concurrency
//
// One child process runs at a time.
//
// # Errors
//
// The exit status is 1 if a harmful bug is missed, a harmless one is found, or one cannot be planted.
//
// # Limits
//
// It needs the go command, and compiles the edited package again for each bug.
package main
