// Command plant measures the project's checks and tests. It puts one bug at a time into the code, runs
// until the first finding, and prints the score. Run it in the root of the module:
//
//	go run ./internal/suites/plant
//	go run ./internal/suites/plant -run raft-lease -v
//	go run ./internal/suites/plant -bugs internal/suites/plant/reverts.json -seeds 300
//	go run ./internal/suites/plant checks -area core -kinds wrong,indirect -sample 60 -seed 1 -observed observed.jsonl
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
// The command checks lists mutants of the code outside the voting rules. It builds the tests once, with a
// switch for every mutant, and runs each test alone to see which switches would change a result. Then it
// turns on one mutant at a time and runs the tests that reached it, cheapest first. A mutant counts as
// found if a test twice fails or hangs with it, and passes without it.
//
// The flag -kinds takes kinds of mutant, or the names of their groups. The group off disables a check:
//
//   - refusal, verification, bound: one alternative of a condition is false, where it leads to an error,
//     follows a failed verification, or tests a named bound.
//   - sync, release: a sync is skipped, or the release of a permit or pin.
//
// The group indirect disables a refusal that has another form:
//
//   - else: one requirement of a condition is true, where the else branch or the next statement refuses.
//   - case: a refusal in a switch on a value or type, a default clause or a select is skipped. If that
//     statement ends its block, the return stays and its error is nil.
//   - drop: one alternative of a condition is false, where it only continues a loop or returns zero values.
//
// The group wrong makes a check slightly wrong:
//
//   - comparison: < and <= swap, or > and >=. Only a test with equal operands reaches it.
//   - clamp: min or max loses one constant operand, or any one operand if none is constant. Only a test
//     in which that operand decides reaches it.
//   - inversion: a condition is inverted that tests the result of a verification, or decides whether one runs.
//
// The flag -area selects the code, and the tests that run by default. The area node is the code around
// the voting rules. The area core is the part of it that decides on money, trust and durability, together
// with stm, sync and registry. The file area.go lists both.
//
// A mutant's name is its directory, kind, function and text. A number tells equal texts in one function
// apart. So only an edit to that function can change the name. The file harmless.json sets aside mutants
// that change no behaviour, before a sample is drawn. An entry repeats the line of -list, after the position:
//
//	{"package": "p", "mutant": "comparison in larger: a > b", "reason": "Equal values give the same result."}
//
// # Concurrency
//
// One child process runs at a time.
//
// # Errors
//
// The exit status is 1 if a harmful bug is missed, a harmless one is found, or one cannot be planted.
// Mutants that survive do not change it. An entry of harmless.json that has no reason, or names no
// mutant of the present code, is an error and also fails the tests of this package.
//
// # Limits
//
// It needs the go command, and compiles the edited package again for each bug.
//
// Checks are recognized by their syntax and names, so some entries are no checks. Many drops are only
// shortcuts. The list lacks code outside of function declarations, a refusal after a loop, a drop that
// also counts or logs, and a case that must return and has no error. It also lacks a comparison, min or
// max whose operands might all be constant, which includes imported variables, and a comparison of
// times by Before, After or env.Reached.
//
// A mutant that has lost a bound can allocate until its test times out, so limit the memory of a survey.
// A test that runs the go command itself builds the code without mutants.
//
// A file given to -observed serves any -kinds, but only the -area and -in with which it was made. It is
// not updated when a test changes; stale entries can only lower the score.
package main
