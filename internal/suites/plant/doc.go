// Command plant measures the project's checks and tests. It puts one bug at a time into the code, runs
// until the first finding, and prints the score. Run it in the root of the module:
//
//	go run ./internal/suites/plant
//	go run ./internal/suites/plant -run raft-lease -v
//	go run ./internal/suites/plant -bugs internal/suites/plant/reverts.json -seeds 300
//	go run ./internal/suites/plant checks -sample 60 -seed 1 -observed observed.jsonl
//	go run ./internal/suites/plant checks -in '^mempool$' -packages '^mempool$'
//
// # Concepts
//
// A bug in bugs.json replaces texts that occur once in their files. The compiler sees the edits through
// an overlay, so the sources stay as they are. A bug names the protocol or the test that must find it,
// and that must pass without the bug. A protocol's guards are not deleted, and only a counterexample counts.
//
// A bug in reverts.json takes back an earlier fix, and names subjects of the life-cycle campaign. The
// run that fails with it must pass without it. It may name the first seed, so that it is found soon.
//
// The command checks lists the safety checks around the voting rules: each alternative of a condition
// that leads to a refusal, a failed verification or an exceeded bound, each sync, and each release of a
// permit or pin. It builds the tests once, with a switch in every check, and runs each test alone to see
// which checks act. Then it disables one check at a time and runs the tests that reached it, cheapest first.
// A check counts as found if a test twice fails or hangs without it, and passes with it.
//
// # Concurrency
//
// One child process runs at a time.
//
// # Errors
//
// The exit status is 1 if a harmful bug is missed, a harmless one is found, or one cannot be planted.
// Checks that survive do not change it.
//
// # Limits
//
// It needs the go command, and compiles the edited package again for each bug.
//
// Checks are recognized by their syntax and names, so a few entries are no checks. The list lacks a refusal in an
// else branch or in a switch on a value, and a condition that drops input without a verification or a named bound.
// A file given to -observed is not updated when a test changes; stale entries can only lower the score.
package main
