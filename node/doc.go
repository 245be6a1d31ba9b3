// Package node wires modules into a replica: a store, chain selection, a pool of transactions, a consensus engine, and sessions with
// peers over any p2p.Network, in one scope. It contains no protocol, no transport and no ledger: those are its configuration. Do not use
// it where you want a part of that only; every module it wires can be used alone.
//
// # Concepts
//
// [Start] resumes the chain, then the waiting transactions, from the store and starts, in the scope it is given:
//
//   - a governor (package p2p/governor), which keeps connected to each address of Config.Dial, with a growing pause between attempts, and finds
//     others if Config.Targets ask for them;
//   - for every connected peer, whoever dialled, a follower: our handshake, then keepalive and txsubmission, and while the governor wants the peer followed,
//     or if it has proved to hold a validator's key, chainsync and blockfetch as initiator, in a scope of that peer's own, started again after a pause while the connection lasts;
//   - an acceptor that serves the same protocols, and refuses all but the handshake to a peer whose own handshake was not accepted;
//   - the engine, which makes blocks if it has a key.
//
// A peer takes a place among Config.Targets only once it has accepted our handshake. One that does not
// speak the handshake, or on a shared libp2p host belongs to another network, is left alone until it
// reconnects, sends an acceptable handshake or is dialled. On such a host the node ends streams, never
// connections, and protects the peers it needs from the connection manager.
//
// These tasks serve until the scope is cancelled or one of them fails: a body that returns nil after Start waits for that. A program that
// is to end its node itself runs it in a daemon, as examples/minichain does.
//
// Config.Engine is the consensus protocol, and is required. It acts on the node's [Tree]. An
// [Engine] with [Forks] signs blocks and leaves chainsync, blockfetch and selection to the node. Any
// other decides block by block over its own sessions; package hosted makes one from each protocol of
// the consensus host. With [Finality] the node serves certificates, as a light.Source.
//
// The optional interfaces of package chain/ledger add state roots, stake and slashing. Config.States
// keeps the state on disk, and Config.Retain prunes blocks.
//
// [Join], called before Start on an empty store, begins with the ledger's state of a peer instead of the genesis.
// A running node does the same once its peers have pruned the blocks that it needs; see [CatchUpConfig].
// [Node.Health] says why a node is not ready. Config.HaltAt, [Rollback] and [Export] serve upgrades.
//
// Config.Attachments run a program's own tasks and protocols in the node. Their failures never end it.
//
// A program hands its own clients' transactions to [Node.Pool], whose Submit returns once they are durable.
// [Node.TxStatus] finds them in any retained block.
//
// A violation goes to the peer ledger, ends the connection, and the peer is neither dialled nor accepted while the ledger refuses it.
// Whatever ends one peer's sessions leaves the others alone; only a failure of this node itself (its store, a panic) ends the scope.
// A ban needs proof of malice, such as a forged signature. A transaction that the ledger cannot parse
// or refuses costs the peer a growing pause, and a signed header from the future costs it nothing. A
// chain with a block that the ledger refuses costs a short refusal (p2p.ErrUnproven). [Disagreed],
// [DeepFork], [ForkAbandoned], [StoreLost] and [OwnBlockRefused] are emitted at most once a minute for each cause.
// A member or a peer of Config.Dial that misses a time limit is disconnected, but not refused.
//
// [Ledger] is the user's: what its Body makes, its Apply must accept. If it does not, the node leaves
// transactions out until it does, and rejects those that fail even alone in a block. A round-robin
// leader loses one slot the first time. Apply is therefore also called on trial blocks, whose
// signature is all zeros.
//
// # Versions
//
// A node offers versions 8 and 9 of the node-to-node protocols, and refuses a peer that shares no version or
// names another consensus protocol. Members prove their key and their store: a voting member that meets
// a former peer with a new store is ignored by that peer and ends with [ErrStoreLost].
//
// # Metrics
//
// [Node.Stats] are a node's figures, [Tracers] hear its events; package trace/promsink makes Prometheus metrics of both, in two calls.
// [Node.Consensus] has the status and counters of the consensus host.
//
// # Data flow
//
//	peer --chainsync--> candidate --blockfetch--> chainsel --selection--> followers served, forger
//	                                   (one decision over selection and candidates)
//	peer --txsubmission--> pool --snapshot--> forger, and other peers by txsubmission
//	client ----Submit----> pool (revalidated against each selection)
//
// # Bad input
//
// docs/security.md has every kind, from headers from the future to a spoilt store, with the answer and the test that shows it.
//
// # Concurrency
//
// A Node's methods are queries: call them in any transaction, of any task, while the scope lives.
//
// # Errors
//
// Start: a field of Config; [ErrIdentity] if the store belongs to another network, or to another [Engine], as an *[IdentityError] with both values; those of
// chain selection, pool and store. A running node ends with [ErrDiverged] if its ledger refuses what
// the network has accepted, and with ledger.ErrLocal if the ledger fails.
//
// # Stored form
//
// At the key "node/identity": canonical CBOR [2, network, genesis hash, name of the Engine], written at the first start and never changed. At "node/evidence/" and a member's number: the first
// [Equivocation] of it.
// Below "node/store/": [generation, store ID, creation time, signature] of this member and of each that it has met.
// A validator outside the genesis has its key in place of a number. Below "node/certificate/": the
// light.Certificate of each validator change, and of the block at which the node has joined; and a count of the changes.
// Below "node/tx/": the transaction index. At "node/sync/", "node/pin" and "node/replay": the progress of state sync.
// Chain selection, pool and signer keep the rest.
//
// # Limits
//
// One follower a connected peer, one session for each of the protocols that a peer opens; the transport bounds the peers. A block
// holds at most Config.BodyBytesMax bytes of transactions, the pool what Config.Mempool says.
//
// # Testing
//
// The tests run whole nodes in the simulator: a ledger of registers through forks, a partition, restarts and hostile peers, and leave out
// what keeps transactions to see that it is missed. As scenarios (package sim/scenario) nodes live on machines and disks that fail, among a liar and twins of one key; bugs
// planted in a signer, a store and a page are found and shrunk.
package node
