// Package applytap gives package servicetest the part of a replica that calls the user's machine, without
// a cluster around it.
//
// The tap travels in the context of service.Open. Programs cannot set one, since this package is internal.
//
// # Concurrency
//
// An Applier belongs to one task. Its views may be saved by others.
//
// # Limits
//
// It uses only the newest format, and starts no audits.
package applytap
