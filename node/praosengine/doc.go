// Package praosengine runs Ouroboros Praos in a node: pass the result of [New] as node.Config.Engine.
//
// # Concepts
//
// The security parameter k is the node's Config.K. Stake comes from a ledger.Staked ledger, whose
// epochs are then the lottery's. They must be of equal length and settled one epoch ahead. With
// another ledger, the keys of the genesis have equal stake.
//
// A node that has caught up follows the longest chain. After each start, and when its tip is older
// than the time of 60 blocks, it follows the Genesis rule instead: it lets no block become final
// that a peer disputes, and ends a dispute in favour of the chain with more blocks in the 3k/f slots
// after the fork. One honest peer is then enough to resist a longer chain made with old keys.
//
// # Errors
//
// A failure of the store or of Credentials.Save ends the node. A validator whose keys have expired
// or are not registered goes on as a full node, and emits node.EngineWarning. During the last eight
// periods of a certificate from Config.Credentials, the node has the warning "certificate_expiring".
//
// # Limits
//
// Epochs should have at least 10k/f slots; shorter ones cause a warning. A node holds up to
// k + 3k/f + 64 headers of about 1 KB for each peer that it follows.
package praosengine
