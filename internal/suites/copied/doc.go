// Package copied has only tests. They copy what the manual invites users to copy into an outside
// module, and build and test it there. The folders are those that examples/README.md lists.
//
// The tests in released_test.go do the same with the newest release's folders, its Examples, and a project of
// its synod new. Those must work on today's code after the repairs in internal/suites/upgrade/breaks.txt, and
// must need each of them. `bash .ci/compat recorded examples copies` runs these tests.
//
// # Concurrency
//
// The copies are tested one at a time.
//
// # Errors
//
// A failure shows the output of the go command.
//
// # Limits
//
// Today's folders are copied only in the wide form. Each copy runs the quick form of its tests. It shares a
// workspace with this module, so its go.mod is not tidied. Outside .ci/compat it may download nothing, and a
// workspace needs more modules than a build does, so run go mod download first in a fresh clone.
package copied
