// Package blockstore stores the blocks of an ABCI chain, their results and the states after them.
//
// A [Store] reads and prunes records, and a [Writer] writes them in order. The state goes last, so a
// stored state has all else of its decision. A [View] says how much of the store the application has
// committed. A [HeaderSigner] keeps a key from signing two headers for one height.
//
// Any task may use a Store or read a View. A Writer or a HeaderSigner serves one task at a time.
package blockstore
