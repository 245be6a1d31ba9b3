// Package lighthttp carries certificates over HTTP, in their CBOR encoding.
//
//	GET /light/certificate/{height}    a number, or "latest"
//	GET /light/transitions?after=N     the first validator change above height N
//
// With "&paged=true", the answer may instead be an array of byte strings, of up to 1 MiB. They are the
// encodings of that change and the following ones.
//
// # Concurrency
//
// The handler and [Source] are safe for concurrent use.
//
// # Errors
//
// Status 400 answers a malformed height, and 404 stands for light.ErrNotFound.
//
// # Limits
//
// A client reads at most light.CertificateBytesMax bytes of an answer. Its context bounds the time.
package lighthttp
