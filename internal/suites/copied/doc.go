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
// workspace with this module, so it downloads nothing and its go.mod is not tidied.
package copied
