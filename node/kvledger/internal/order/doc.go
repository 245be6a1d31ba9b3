// Package order turns what a caller wants to send into an order of package payment. Packages client
// and wallet share it, so that either can go on with a payment that the other has begun in a journal.
//
// # Errors
//
// [Order.Check] fails if the envelope or the transaction cannot be signed. Nothing has been sent then.
//
// # Limits
//
// The key must be in this process, and not in an external signer.
package order
