// Package relay connects a chainsel.Chain and a mempool.Pool to their peers. [Blocks] and
// [Transactions] return sessions for mesh.Run. They take the order, the header check and the depth
// from the chain, so that fetching and selection cannot disagree. examples/pow shows a whole node.
//
// # Concurrency
//
// Call each function once per node. Its sessions serve all peers together, so that a block or a
// transaction is usually fetched only once. Trusted peers (see p2p.Conn) never wait for what a
// public peer has been asked for.
//
// # Errors
//
// A header that fails the chain's check is a violation. An invalid block is one marked
// p2p.ErrUnproven, because the peer's ledger may be newer. A transaction is a violation only if the
// ledger's Parse returns sign.ErrSignature.
//
// # Limits
//
// The limits are the defaults of packages chainsync, blockfetch and txsubmission. Use those directly
// to change them. A transaction over 256 KiB is never relayed, even if the pool accepts it.
//
// Nodes whose chains fork more than K blocks back stay apart, and the session then ends with a
// *chainsync.DeepForkError. They also do if the better chain wins only more than K+64 blocks beyond the
// other's tip, and the session then ends with [ErrLookahead].
//
// Each peer takes one follower of the chain, so keep chainsel.Config.FollowersMax above the number of
// peers that the network admits.
package relay
