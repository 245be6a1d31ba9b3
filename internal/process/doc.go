// Package process holds what surrounds any replica, be it a chain node, a member of a service or an
// ABCI node: the [Guard] of its store, the conditions that all of them can have, the log of those
// conditions, the consensus host's [Figures], and the addresses of peers in an [AddressFile].
// [Attendance] says which validators take part, and [Dials] why configured peers are unreachable.
// [WatchStore] stops a replica whose store has failed, and [CheckStore] refuses a store that hides its disk.
//
// # Order
//
// A program opens its store, calls [Guard.Start] and starts its replica, all in one scope. The scope
// ends them in reverse order, so the last generation follows the replica's last write.
//
// # Limits
//
// A guard cannot notice that its file was rolled back together with the store, that a key runs in two
// places, or the loss of only the last two seconds before a crash. Without its file it continues from the
// clock, so a clock that has gone back since a former store's first start can leave that store acceptable.
// A copy that runs at another path is accepted at the first path once its count has caught up, or once it
// has started more than 64 times without a file.
//
// Package node imports this package, so it must not import a storage engine or Prometheus.
package process
