// Package statesync lets a fresh node begin with the ledger's state of a peer instead of applying the whole chain. It carries a [chain.Snapshot]: a block,
// headers that stand on it, and the encoded state after it. It judges headers, order and sizes; that the state is the block's, and that the block is to be
// trusted, is for whoever takes it. Use package blockfetch where the blocks themselves are wanted.
//
// # Concepts
//
//	Idle     (initiator)  GetSnapshot -> Busy;  Done -> Done
//	Busy     (responder)  Snapshot -> Headers;  NoSnapshot -> Idle
//	Headers  (responder)  Header -> Headers;  State -> State
//	State    (responder)  Chunk -> State;  End -> Idle
//
// [Fetch] asks for the newest snapshot on whose block a given number of blocks stand. What costs little comes first: the block, then the headers, each of which
// must link and pass Config.Check, then the state's length. Only then does Config.Use see it, and the state comes as fast as Use reads it. [Serve] is the other
// side; a chainsel.Chain is its [Source].
//
// PROTOCOL.md, beside this file, is the whole contract on the wire; it and the types of the states are generated from [Protocol].
//
// # Concurrency
//
// [Fetch] and [Serve] keep their caller's task until the session is over. Config.Use runs on Fetch's, and the time that it takes for itself counts as the
// peer's. Any number of Serves may share a Source.
//
// # Errors
//
// Those of p2p.Session, what Config.Use returns, [ErrNone] and [ErrSlow]. A block, header or state that is not what it must be is a violation of kind Invalid;
// that a peer has no snapshot, or is slow, or that its snapshot has gone meanwhile, is none.
//
// # Limits
//
// [DepthMax] headers, Config.BytesMax bytes of state, [ChunkBytesMax] of them a message. Every answer is due in a minute, and all headers and all of a state at 256 KiB a second, so
// that a peer that drips holds nobody up for long. A session holds one message.
//
// # Sources
//
// CometBFT's state sync for chunks offered by peers; Cardano's Mithril for the order, headers before state.
package statesync
