// Command plant measures package assure and the life-cycle campaign. It puts one bug at a time into the
// code, runs the check until the first finding, and prints the score. Run it in the root of the module:
//
//	go run ./internal/suites/plant
//	go run ./internal/suites/plant -run raft-lease -v
//	go run ./internal/suites/plant -bugs internal/suites/plant/reverts.json -seeds 300
//
// # Concepts
//
// A bug in bugs.json replaces texts that occur once in their files. The compiler sees the edits through
// an overlay, so the sources stay as they are. Each protocol must first pass without a bug. Guards are
// not deleted, and only a counterexample counts as a finding.
//
// A bug in reverts.json takes back an earlier fix, and names subjects of the life-cycle campaign. The
// run that fails with it must pass without it. It may name the first seed, so that it is found soon.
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
