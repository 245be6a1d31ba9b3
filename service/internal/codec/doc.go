// Package codec encodes a service's commands, results and states as deterministic CBOR, and frames
// the parts of a snapshot.
//
// # Concepts
//
// A [Codec] writes the plain form, which is the CBOR library's, and ignores unknown fields. Format 1
// stores it, and most answers have it. A [Schema] adds the sparse form, which clients send and later
// formats store. In it a struct has exactly its nonzero fields. Adding a field therefore changes no bytes,
// and an unknown field always means that data would be lost. The library decodes both forms.
//
// # Concurrency
//
// Codecs and schemas are immutable.
//
// # Errors
//
// [New] refuses a type whose values would not survive a round trip. A Schema turns a panic of a
// type's own encoding methods into an error.
//
// # Limits
//
// Values nest at most 65,535 deep. The caller bounds their size.
package codec
