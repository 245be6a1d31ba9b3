// Package simtest is how a test looks for schedules under which a simulated program fails. [Check] draws many schedules,
// for programs of any size; [Explore] takes all of them, for small ones. A failure is shrunk and reported with the one
// line that replays it and with the steps of the minimal schedule. It is for tests.
//
// # Concepts
//
// A scenario is what sim.Run runs: it fails by returning an error, by a panic, a deadlock, a leak or an endless loop. It
// is run many times, so what it uses must be made inside it. A report calls a Var by its Label; without one it is
// named by its creation site, as in var@bank.go:12#4. Waiting tasks are listed with file and line.
//
// A test that cannot fail is a failure: Check and Explore report a scenario in which no two tasks ever could run at once
// or, for Explore, none conflict; a fault armed with [Fault] that never came about; and a program that does something
// else when the same run is made again, which depends on the order of a map, real time or global randomness. One run of
// Check is made under sim.Guard in a bubble of testing/synctest, which finds goroutines of the program's own, and sleeps
// and timeouts of contexts in real time.
//
// # Replay
//
//	SIM_REPLAY='17 0*1,0.2*3' go test -run '^TestTransfer$' example.org/bank
//
// With that variable set, Check and Explore make just that run and report every step. A schedule goes on past its end,
// with the task that runs; if the program has changed, the first step that does not follow it is named. A third field ends the run after as many
// steps, or before the last ones: '17 0*1,0.2*3 -1', and then -2, walks backwards from the failure.
//
// What a report lists as faults and operations is all that came about in that run: faults of every kind, and what a workload marks with scenario.Op. The rest was left out,
// and the failure came all the same.
//
// # What production adds
//
// All runs use sim.Reruns, which exposes transaction bodies with side effects; sim.Fair, so that a
// task may spin until another stops it; and sim.DetectHangs, which reports a deadlock beside a
// heartbeat. [NoReruns] and Sim(sim.TimeMax(d)) change that.
//
// If all runs pass, further runs each delay one task by up to 10ms so that timeouts overtake it. A
// scenario may still rely on exact virtual time: sleeps overtake nothing, and a run is abandoned
// when the scenario calls env.Now after the delay. [SlowTasks] lifts both restrictions and sets the
// limit.
//
// # Picture
//
// With SIM_VIEW=fail.html before either command, the run is drawn (package view): a space-time diagram with what led to the failure, beside the nearest run that
// passes. The name is relative to the package; fail.txt is text, fail.json a trace for Perfetto, a directory gets a file for each failed test. Without the variable
// nothing is written.
//
// # Errors
//
// All reports are t.Fatal's.
package simtest
