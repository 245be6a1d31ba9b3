// Package kraft is Kafka's replication protocol for its metadata, for package host: a replicated log
// among members of which a minority may crash. Members must trust each other.
//
// # Concepts
//
// [Protocol] returns the protocol and [Spec] what package assure verifies of it.
//
// Replicas pull. A fetch names the replica's last entry, and so acknowledges its whole log. The leader
// holds the fetch until it has news, and answers with entries, with the point at which the logs
// diverge, or with a snapshot to get. The high watermark is the last offset that a majority has
// fetched, once that is within the leader's epoch. Observers, the host's learners, fetch in the same
// way but do not count.
//
// A member is unattached, follower, prospective, candidate, leader or resigned. A voter whose fetches
// fail asks for pre-votes before it raises the epoch. A leader announces itself with BeginQuorumEpoch.
// It resigns with EndQuorumEpoch when a majority stops fetching, after a restart, and when it is
// removed. Voters change one at a time. docs/protocols/kraft.md lists the differences from Kafka.
//
// # Concurrency
//
// The protocol is a value that replicas may share. A [Server] belongs to its rules.
//
// # Errors
//
// Requests fail as package replog describes.
//
// # Limits
//
// A replica gets one batch of at most LogConfig.FlightBytes per round trip and disk write. The limits
// of packages replog and logrules apply, and LogConfig.Lease is ignored. Never put back an older copy
// of a member's store: it could vote twice, and that is not detected.
//
// # Sources
//
// Rules and invariants are named after those of kraft/kip_996 in github.com/Vanlightly/kafka-tlaplus,
// which covers pre-vote (KIP-996) and voter changes (KIP-853). It omits EndQuorumEpoch and FetchSnapshot,
// whose rules are named after Kafka's requests. Rules that begin with "host:" have no counterpart.
package kraft
