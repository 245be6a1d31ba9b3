// Package roundtriptest generates types and values for the property tests of every codec that stores
// a user's values.
//
// # Concurrency
//
// [Check] changes time.Local, so no other test may run beside it.
//
// # Errors
//
// A property fails its test, with the smallest value that was found.
//
// # Limits
//
// All generated types pass roundtrip.CheckType.
package roundtriptest
