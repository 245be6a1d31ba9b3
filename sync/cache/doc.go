// Package cache is a bounded single-flight cache with expiry. It behaves the same in production
// and in a simulation, where entries expire in virtual time.
//
// # Concepts
//
// [Cache.Get] returns a stored value or loads it. Concurrent calls for one key share one load.
// If a load can take longer than a caller waits, run [Cache.Serve], or that load never finishes.
//
// # Concurrency
//
// A Cache is safe for concurrent use. Without Serve, a load runs on one of its callers. If
// that caller is cancelled or panics, the waiter with the most time left takes over with its own
// function, so no caller receives another's cancellation. Values are shared and must not be
// modified. A load must not ask for its own key.
//
// # Errors
//
// The error of a load goes to every caller waiting for it and is not stored. An invalid
// configuration panics.
//
// # Limits
//
// When the cache is full, the oldest entries are evicted. Expired entries are never returned; their
// memory is released when the next value is stored. Loads in progress are bounded by the number of
// callers plus Config.LoadsMax.
package cache
