// Package smartbft is SmartBFT, the BFT ordering protocol of Hyperledger Fabric, for package host.
// It is safe while less than a third of the weight is Byzantine, and makes progress once message
// delays are bounded.
//
//	replica, err := smartbft.Protocol().New(config) // a host.Config
//
// # Concepts
//
// One proposal is in flight at a time. It passes pre-prepare, prepare and commit, and a quorum of
// signed commits proves the decision to anybody.
//
// The leader rotates after three decisions, or after each early in a strict epoch.
// A member asks for a view change if a proposal is invalid
// or late, if an idle leader misses five heartbeats, or if a request is overdue. The new leader keeps
// an in-flight proposal that may have been decided. Leaders that have failed go on a blacklist, and
// lose their turns until they take part again.
//
// Requests must reach the leader. If the application is a host.RequestPool, the host runs the
// forward, complain and drop timeouts of its requests: see host.RequestTimeouts.
//
// # Concurrency
//
// A protocol is immutable, and any number of replicas may share it.
//
// # Errors
//
// The errors are those of package host. A proof without a quorum matches consensus.ErrCertificate.
//
// # Limits
//
// A replica keeps the messages of one height. The blacklist holds less than a third of the weight.
// Turns go by weight and are predictable. Version 0 of the rules ignores weights, and begins each epoch
// with the first member and without a blacklist. Heartbeats are direct messages,
// sent once per timeout of a first round, so members need routes to each other through members.
//
// # Sources
//
// The rules are named after hyperledger-labs/SmartBFT v1.0.1, internal/bft. docs/protocols/smartbft.md lists
// the differences. The messages are not that library's wire format.
package smartbft
