// Package lifeservice is the service on which Synod runs its own life-cycle campaign. It is a table of
// counted values in three releases: the second adds expiry, and the third adds tags. Each seed keeps
// the table in a Map, in a DiskMap or behind a custom Snapshotter.
//
// # Concurrency
//
// Runs share nothing.
//
// # Errors
//
// The machine rejects a command whose feature is not active yet.
//
// # Limits
//
// The table has 24 keys, with values of up to 16 KiB.
package lifeservice
