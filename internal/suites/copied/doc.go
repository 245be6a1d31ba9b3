// Package copied has only tests. They copy what the manual invites users to copy into an outside
// module, and build and test it there. The folders are those that examples/README.md lists.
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
// The tests run only in the wide form, and run the quick form of each copy's tests. A copy shares a
// workspace with this module, so its go.mod is not tidied. It may download nothing, and a workspace needs
// more modules than a build does, so run go mod download first in a fresh clone.
package copied
