// Package bootstrap decides which chains a syncing node may adopt, by the Ouroboros Genesis rule.
// It has no clock and no network. Comments name the components of genesis_design.md in
// IntersectMBO/ouroboros-consensus.
//
// # Limits
//
// One peer must be honest, up to date, and send 50 headers a second. A configured peer that withholds
// headers can delay syncing by Rule.Patience, and so can all other peers together.
package bootstrap
