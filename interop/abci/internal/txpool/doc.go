// Package txpool holds the transactions that an ABCI application has accepted, until a block takes them.
//
// A [Pool] is safe for concurrent use. It makes one exchange of CheckTx at a time, and none during the
// Commit in [Pool.Update]. Clients, public peers and light validators each have a bounded share of the
// queue for that exchange. The pool has no task and stores nothing.
package txpool
