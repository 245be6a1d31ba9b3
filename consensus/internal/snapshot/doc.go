// Package snapshot keeps snapshots of any size in a store.Store and moves them between members.
// Both drivers of the consensus host use it through a [Keeper], and say only when to save and whom to trust.
//
// # Concepts
//
// A snapshot is a [Manifest] and a sequence of chunks. Each chunk has a CRC, on disk and on the wire,
// and the manifest has a SHA-256 chain over all chunks. [Store.Write] streams a snapshot in. A
// [Snapshot] is a pinned handle: [Store.Prune] leaves its data alone until it is released.
//
// A transfer is a series of requests by [Store.Fetch], each answered by [Store.Serve]. The receiver
// stores chunks as they arrive and resumes after a broken link or a restart. The sender keeps the
// snapshot for as long as requests keep coming. [Snapshot.Export] and [Store.Import] use a byte
// stream instead.
//
// A [Repeatable] view need not be copied into the store. [Keeper.Offer] and [Keeper.PrepareExport] read it
// once for its manifest, and again for each receiver. The receiver cannot tell the difference.
//
// # Concurrency
//
// A Store is safe for concurrent use. A Snapshot belongs to one task. Of a Keeper's Offer,
// PrepareExport and Restore, call one at a time.
//
// # Errors
//
// [ErrDamaged], [ErrUnavailable], [ErrMalformed], [ErrNotRepeatable], and those of the store and the
// application.
//
// # Limits
//
// An operation holds a few times [AnswerBytesMax] in memory, whatever the snapshot's size. A caller
// that distrusts the sender needs a trusted [Name], and learns of forged chunks only after the last.
// A receiver stores a whole copy, and does not begin unless its disk has room: see [Store.Room].
// A view serves four receivers at a time, and four more through [Store.ServeMember]. It does not outlast a restart.
package snapshot
