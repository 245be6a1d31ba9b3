// Package blockrun is the contract by which the consensus host gives a chain many decided blocks at once,
// so that the tip of a node that is behind moves once for all of them.
//
// # Concurrency
//
// The host's application task calls an [App], except for RunMax.
//
// # Errors
//
// A block that cannot be part of a run is no error. The run ends before it, and Apply then gets its
// decision. So only Apply has to handle a change of validators, a halt or an invalid block.
//
// # Limits
//
// See [BlocksMax] and [TimeMax].
package blockrun
