// Package kvledger makes a blockchain from a transaction type and one function over typed tables.
//
// Describe the application with an [App], and keep its data in [Table] values. The package adds
// signatures, nonces, fees, state on disk, roots, proofs, receipts, stake, snapshots and upgrades.
// [App.Spec] gives it all commands of package testnet, [App.Open] configures a node of your own, and
// package kvledgertest tests it. Packages bank and staking add a token and delegated stake.
// examples/stake is a whole chain. docs/guides/build-a-chain.md is the guide.
//
// # Concurrency
//
// A node calls an App's functions from several tasks, and also for blocks that never become final.
// They must depend only on their arguments and change only tables: no clock, randomness, map order,
// floating point, global variable or goroutine. docs/guides/deterministic-execution.md says how to
// check that.
//
// # Errors
//
// A transaction is refused if it is too large, malformed, badly signed, expired, of another version, has the
// wrong nonce, or fails App.Charge. A refusal changes nothing. Any other transaction enters a block
// and gets a [Receipt]. If App.Execute returns an error, panics or exceeds a limit, its changes and
// events vanish, and only the fee and the nonce are spent.
//
// Table operations return no errors. One that fails ends the calling function, and recovering does
// not undo that. A disk failure wraps ledger.ErrLocal and stops the node; it never becomes a receipt.
//
// # Limits
//
// See [TxBytesMax] and App.Budget. The budget counts operations on the state and not computation, so
// bound your own loops and recursion. The changes of one block, and so those of App.Init and
// App.Migrate, must fit in memory.
package kvledger
