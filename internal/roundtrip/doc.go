// Package roundtrip knows how the CBOR library sees Go types, and finds what would not survive
// encoding and decoding. [CheckType] judges all values of a type at once, for a service or a table.
// [CheckValue] judges one value under the narrower rules of a chain's encoding, which is [Codec].
//
// # Concurrency
//
// All functions are safe for concurrent use.
//
// # Errors
//
// An error names the field or the value that would be lost.
//
// # Limits
//
// A type with its own encoding methods answers for its round trip.
package roundtrip
