// Package order turns what a caller wants to send into an order of package payment. Packages client
// and wallet share it, so that either can go on with a payment that the other has begun in a journal.
package order
