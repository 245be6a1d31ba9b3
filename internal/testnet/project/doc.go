// Package project writes the Go module of the command new: the files of a starter, and a go.mod that
// requires the Synod from which the program was built.
//
// # Errors
//
// [FindSource] fails if the build has recorded neither a module version nor a directory, and no clone is
// nearby. [Write] fails if one of its files exists, and then leaves none of its own.
//
// # Limits
//
// The package runs no Go command and uses no network, so the module needs go mod tidy.
package project
