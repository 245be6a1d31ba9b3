// Package modsmart is Mod-SMaRt, the protocol of BFT-SMaRt, for package host. It is safe while less
// than a third of the weight is Byzantine, and makes progress once message delays are bounded.
//
//	replica, err := modsmart.Protocol().New(config) // a host.Config
//
// # Concepts
//
// One consensus instance runs at a time. The leader sends PROPOSE, members answer with WRITE, a
// quorum of those leads to ACCEPT, and a quorum of those decides. [CrashProtocol] has no WRITE.
//
// The leader stays until a quorum sends STOP, because an instance or a request has timed out. Each
// member then sends its collect in a STOPDATA. The next leader must propose the value that the
// collects bind, and is free only if they are unbound.
//
// Requests must reach the leader. If the application is a host.RequestPool, the host forwards those
// that wait, and a leader that still leaves them out is replaced. Checkpoints, state transfer,
// forwarded decisions and reconfiguration are the host's snapshots, catch-up and epochs. Package
// service has the client, with reply quorums and fast reads.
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
// A replica keeps the messages of one instance. Leaders are predictable: they follow the order of
// the members if weights are equal, and are otherwise drawn by weight. Version 0 of the rules ignores
// weights, and begins each epoch with the first member.
//
// # Sources
//
// The rules and predicates are named after bft-smart/library at 681cec8. docs/protocols/modsmart.md lists the
// differences. The messages are not BFT-SMaRt's wire format.
package modsmart
