// Package folder guards a node's folder: against two processes, against a store that has lost data,
// and against a change of consensus protocol. A [Wallet] signs and submits a ledger's transactions
// with the keys in a network's directory.
//
// # Concurrency
//
// Locks are advisory and exclude other processes as well as other callers in this one. Tasks and
// processes that send from one key file take turns, so each gets a nonce of its own.
//
// # Errors
//
// [ErrInUse] reports a lock that is taken. [WithWayOut] adds the remedy to a loss of data. A wallet's
// errors name the field or key at fault, and a node's refusal is an *api.StatusError.
//
// # Limits
//
// On systems without flock only the store's own lock remains. Only account keys can be encrypted.
package folder
