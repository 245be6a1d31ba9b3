// Package long gives the tests of the module their three sizes. It is
// for tests alone: a program that imports it grows a flag it never wanted.
//
// The quick form is the default. CI runs the wide form, which contains it. A scenario
// that holds for many protocols names the one or two that the quick form runs:
//
//	if !long.Runs(entry.Name, "raft", "tendermint") {
//		continue
//	}
//
// Whole-system suites also have the build tag wide, so that the quick form does not compile them:
//
//	SYNOD_WIDE=1 go test -tags wide ./...
//
// The gate sets SYNOD_WIDE=gate, under which a test that asks [Slow] keeps its quick form:
//
//	long.Slow.SkipUnlessWide(t)
//
// The long form contains the wide one.
// A check that could run for a second or for an hour asks for its size here and
// is short unless told otherwise:
//
//	for range long.N(200, 1_000_000) { ... }
//
//	go test ./stm -long
//
// One that is the same for many seeds takes them from [Seeds], and so runs in parts:
//
//	go test ./node -run CrashMatrix -v -long -seeds 20-30
//
// # Limits
//
// The flags exist only in test binaries that import this package, and go test
// hands them to every package it is given; `make long` names those that know it.
package long
