// Package toggle is the switch that plant compiles into each safety check. No source file imports it.
//
// # Concepts
//
// The environment variable [Off] names the one check that is disabled. The variable [Log] names a file,
// to which each check adds its name when it first acts. A check acts if disabling it changes the result.
// The package imports only the standard library, so any package of the project can hold switches.
//
// # Concurrency
//
// All functions may be called from any goroutine.
//
// # Errors
//
// A log that cannot be written ends the process with a panic.
//
// # Limits
//
// The environment is read once, when the process starts.
package toggle
