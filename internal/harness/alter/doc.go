// Package alter changes single fields of values of any type, also private ones. Simulated faulty members
// use it to forge the messages of protocols that they do not know.
//
// # Concurrency
//
// It has no state, and returns copies.
package alter
