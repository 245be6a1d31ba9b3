// Package ruletap lets a tool observe every rule table that is opened under a context.
//
// The observer travels in the context, so it reaches the table of any protocol, whichever engine or
// host opens it. It cannot change what the rules do.
//
// # Concurrency
//
// A table calls its [Observer] on its own task, so the methods must not wait.
package ruletap
