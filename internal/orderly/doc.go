// Package orderly runs the main function of a command, so that a signal or a closed output cancels the
// command's context instead of killing its process. A node then closes its store, and logs that it stops.
//
// # Concurrency
//
// Call [Main] once. It handles the signals of the whole process.
//
// # Errors
//
// A command whose output was closed exits with status 141 and without a message, as if SIGPIPE had ended it.
//
// # Limits
//
// A closed output is noticed at a write, and only through the writers that the command is given.
package orderly
