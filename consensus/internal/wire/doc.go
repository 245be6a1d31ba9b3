// Package wire encodes the facts, bodies and decisions of package host. Protocols use the standard
// [Format], unless they have one of their own.
//
// # Concurrency
//
// Formats are immutable. Decoded values share memory with their input.
//
// # Errors
//
// Decoders return an error for any bytes that their encoder does not produce.
//
// # Limits
//
// A list has at most 65,535 items, and a body at most [EvidenceMax] pieces of evidence.
package wire
