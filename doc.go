// Package synod is the overview of Synod, a toolkit for blockchains, replicated services and new
// distributed protocols. The same code runs in production and in a deterministic simulator. There are
// three ways to begin.
//
// # Import the concurrency primitives
//
// [github.com/synodkit/synod/stm] is software transactional memory: a transaction reads and changes
// several variables atomically, and can wait for a condition. [github.com/synodkit/synod/registry]
// gives every goroutine and resource an owner. The packages under sync, such as
// [github.com/synodkit/synod/sync/queue], build on both. They need only the standard library.
// See docs/concurrency.md.
//
// # Build a chain node
//
// [github.com/synodkit/synod/node/kvledger] makes a blockchain from a transaction type and one
// function; examples/names is a whole program. For a ledger of your own design,
// [github.com/synodkit/synod/node] supplies the mempool, storage, state sync and peer management, on any
// protocol of [github.com/synodkit/synod/catalog/builtin]. See docs/guides/build-a-chain.md.
//
// To replicate a state machine without a chain, use [github.com/synodkit/synod/service].
//
// # Run a testnet
//
// In a clone, this starts five Tendermint validators on libp2p, with a proof-of-stake chain and a dashboard:
//
//	go run ./cmd/synod
//
// [github.com/synodkit/synod/node/testnet] gives your own ledger the same commands.
// See docs/guides/run-a-testnet.md.
//
// # Limits
//
// This package exports nothing. docs/choosing.md finds the package for a task, and
// docs/limitations.md lists what Synod lacks.
package synod
