// Package checkpoint has the sequencers sign a final block, for a reader that knows only their keys, such as
// a contract on another chain. A client asks any node for a certificate, and that node asks the sequencers.
//
// # Concurrency
//
// Each question runs on a task of its own, and they share nothing.
//
// # Limits
//
// The sequencers are the validators of the genesis, with equal weights. A node asks only those that it is
// connected to, so sequencers behind sentries would have to send their signatures as transactions.
package checkpoint
