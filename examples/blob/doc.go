// Package blob downloads blobs by their hashes, with many requests under way. It is the pipelined
// client of docs/guides/write-a-protocol.md, and is meant to be read and copied.
//
// [Fetch] asks one peer, which runs [Serve]. PROTOCOL.md is the contract on the wire. It and
// protocol_gen.go are generated from [Protocol].
//
// # Limits
//
// A blob has at most 4 KiB, and a request at most 256 hashes.
package blob
