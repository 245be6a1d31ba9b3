// Package relay connects a chainsel.Chain and a mempool.Pool to their peers. [New] and [Transactions]
// make sessions for mesh.Run. They take the order, the header check and the depth from the chain, so
// that fetching and selection cannot disagree. [Config] adds the rules that need a clock or a header's
// parent, and [Relay.HoldsBack] tells a block producer when to wait.
// docs/guides/build-a-node-from-modules.md shows a whole node.
//
// # Concurrency
//
// Make one relay per chain, and one session per pool. They serve all peers together, so that a block
// or a transaction is usually fetched only once. Trusted peers (see p2p.Conn) never wait for what a
// public peer has been asked for.
//
// # Errors
//
// A header that fails the chain's check is a violation. An invalid block is one marked
// p2p.ErrUnproven, because the peer's ledger may be newer. A transaction is a violation only if the
// ledger's Parse returns sign.ErrSignature.
//
// A session that cannot bring a peer's chain ends with the reason, which mesh.Config.Tracer receives. It
// blames nobody, and mesh.Run opens it again:
//
//   - a *chainsync.DeepForkError: the chains fork more than K blocks back, so the nodes stay apart;
//   - [ErrLookahead]: the peer's chain wins, if at all, more than K+64 blocks beyond our tip;
//   - chainsel.ErrLimit: the fork exceeds chainsel.Config.VolatileBytesMax and StagedBytesMax, or VolatileMax;
//   - chainsel.ErrNotFound: the peer has pruned blocks that this node needs, or has declined them for 30 s;
//   - a header is more than 30 s early by Config.SlotStart.
//
// # Limits
//
// The limits are the defaults of packages chainsync, blockfetch and txsubmission. Use those directly
// to change them. A transaction over 256 KiB is never relayed, even if the pool accepts it.
//
// A node that is more than K blocks behind makes final the chain that arrives first, even if another
// peer has a better one. Transactions travel in their order of arrival, whatever their fees.
package relay
