// Package parts measures single parts of Synod, each through its public API, on a small and a large input.
//
//	go -C bench/parts test -run '^$' -bench . -benchtime 7x .
//
// A part and its baseline take turns. "ns/op" and "baseline-ns/op" are medians of the elapsed time, "x-time"
// is the median of the turns' ratios, and "x-cpu" the same for the process's CPU time. A ratio above 1 means
// that Synod is slower. The benchmarks need Unix.
//
//   - Cache is sync/cache beside hashicorp's expirable LRU with x/sync/singleflight, so both share a load
//     among callers. The loads cost nothing. Only sync/cache lets a caller leave while its load goes on.
//   - Views is a kvledger.View beside the table queries that give a client the same, on a state in memory and
//     without HTTP. The rows named "proven" make the proof and verify it.
//   - Each is pipeline.Each beside errgroup with SetLimit.
//   - Endpoint is request.Endpoint beside an echo on bare libp2p streams, one for each caller, over TCP.
//   - Tree is package state on Pebble beside cosmos/iavl on LevelDB, with the SDK's default cache and its
//     fast index. Each commit of state is synced, and none of iavl.
//   - Pool is the mempool's exact Snapshot just after a block, beside waiting until the pool has read that
//     block. Receipts is Submit of a transaction that a block has included, beside a new transaction.
//   - FirstSync is a new node that syncs through p2p/relay over TCP, beside adding the same blocks directly.
//
// The figures are in docs/performance.md.
package parts
