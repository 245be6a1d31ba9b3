// Package recovery keeps a validator from signing with a store that has lost data, and brings such
// a validator back.
//
// # Detecting a loss
//
// An emptied store looks like a first start, and an older copy looks like a restart. A [Guard] tells
// them apart by a counter, the generation, that it keeps both in the store and in a file outside it.
//
// node.Start runs a guard for a validator on a Pebble store, and so do bftchain.Open, service.NewNode,
// abci.New, and embedded.Start with a Config.Store. For a store in DIR, each key has a generation file in the
// directory DIR.generation. Move that directory along with the store, but never put an older copy of it back.
//
// On a chain, each genesis has its own record, so a new network may begin on an emptied store with the same
// keys. A file of v0.10.0 names no genesis until its store has started once, and until then guards them all.
// A service and an ABCI node have one record, so delete its file to begin anew with the same key.
//
// If the file is missing, the count continues from the clock. All stores that the key has used before are then
// stale, even one that is put in place after a mistaken start on an empty store. The error gives the way out.
//
// If DIR's parent is read-only at the first start, that directory is DIR/.generation. A node that cannot
// write its file does not start, so move DIR.generation to that place before you make the parent read-only.
//
// Any store whose store.Disk has a Dir gets that guard, and so does a wrapper of Pebble's. For any other store,
// or to keep the file on another volume, run your own guard. It replaces that of node.Start:
//
//	err := engine.InitStore(ctx, st, genesis)
//	guard, err := recovery.OpenGuard(ctx, "home/generation", st, key.Public()) // ErrStale
//	scope.Go("guard", guard.Run)
//	n, err := node.Start(ctx, scope, cfg)
//
// # Coming back
//
// Stop the validator. Fill a new store by [store.Restore] and call [Rejoin]; until then a node
// refuses that store. With round-robin leaders or Praos any checkpoint of the network will do, because the
// validator skips the slots that it may have signed. Raft and Tendermint need another member's
// checkpoint with blocks that were made after the validator stopped ([Config.SafeSlot]):
//
//   - Tendermint continues above those blocks, at a height where it cannot have voted. So do
//     the other BFT protocols, given as Config.Protocol.
//   - GRANDPA, given as Config.Protocol, needs 33 final ones, and continues in a later round.
//   - Raft continues with the other member's term, vote and log. So do Zab, KRaft and any log
//     protocol with a Recover hook, given as Config.Protocol.
//   - Mysticeti and Bullshark follow 32 more decisions before they sign again.
//
// A chain of package bftchain comes back in the same way, also from a checkpoint of v0.10.0.
//
// When all members are restored from one checkpoint, full nodes need Rejoin too: see Config.Follower.
// Such a restart begins a new era, in which the votes for the lost heights do not count: see Config.Era.
// The restored nodes then disconnect peers that hold the lost blocks.
//
// This package checks the checkpoint's age by the protocol's traits. What the rules store is left to
// the Recover hook of a host.Family or host.LogFamily, which a protocol of your own can set too.
//
// # Concurrency
//
// One task runs a Guard. Nothing else may use the store or the key during Rejoin.
//
// # Errors
//
// After [ErrStale], put the newest store back or rejoin. After [ErrTooOld], take a newer checkpoint.
//
// # Limits
//
// A Guard cannot notice that its file was rolled back together with the store, that a key runs in
// two places, or the loss of only the last two seconds before a crash. The default file is found by the
// store's real path, so it does not reveal an older copy at another path. A copy that runs there is
// accepted at the first path once its count has caught up, so destroy it.
//
// Without its file, a guard knows of former stores only by the clock. If that clock has gone back since such
// a store first started, the store may be accepted again. And if the clock was ahead, a store that later
// rejoins at another path may be refused once it is moved. Rejoin at the final path then.
//
// Rejoin trusts the checkpoint and a bound on clock skew. If the other members have no quorum, no
// checkpoint can qualify and there is no safe way back: see Config.Unsafe. Bullshark assumes that the
// validator did not stop more than 50 rounds after the last decision; the host ends a replica that
// meets a forgotten vote.
package recovery
