// Package loadcache implements package sync/cache, which documents the contract.
//
// [NewIn] makes that package's cache. [New] makes one without a scope, whose loads all run on their
// callers. A load that outlasts its callers never finishes there, so it suits only loads that ignore
// their context, such as reads of a store, or that have a short limit of their own. Those then cost
// no task.
package loadcache
