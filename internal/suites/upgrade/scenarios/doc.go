// Package scenarios holds small programs that work on a release, and so must work today. Each lies near a
// refusal, a wait, a copy or a default that a later release has added.
//
// `go test -tags wide` runs all of them on today's code. `bash .ci/compat live scenarios` copies them into
// each released tree. Before v0.4.0, it runs only those whose call of passesOn names that release. Add -all
// to run the others there too, which shows that they fail.
//
// A scenario uses only the public API of a release. A file that an earlier one cannot compile excludes itself by a
// build tag.
package scenarios
