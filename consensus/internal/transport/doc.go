// Package transport carries the traffic of a consensus replica in p2p sessions, for every protocol.
// It knows nothing of rules or stores: [Config] is all that it needs. Do not use it directly; package
// host offers it as Replica.Sessions and Serve.
//
// # Concepts
//
// A replica opens its own sessions with each peer that it wants to hear from. Each begins with an
// exchange of hellos, which name the group and prove the sender's ID by a signature over its peer ID.
// Membership is looked up at each use, so it may change while a session lasts.
//
//   - consensus-votes brings facts, small payloads, manifests and announcements. Small ones share a message.
//   - consensus-subscribe tells the peer which members are connected to us. The votes of each other member
//     are asked of the two peers nearest to it, or of all if each path has a public peer or one that lags.
//     Fetched decisions add relays. Only trusted peers send their votes without a charge in package account.
//     While the height stands still, one trusted, one light and one public peer at a time are sent a summary of
//     our facts, and now and then all spare relays. They answer with those that we lack,
//     and stand in for the relays that have missed them. A summary holds 32,768 facts: the newest, or a random subset.
//   - consensus-fetch brings parts of payloads and ranges of decisions. Each is asked of one peer, and
//     of another only if the first is late compared with the median speed of its kind.
//   - consensus-direct brings messages between members, along shortest paths. These avoid a relay
//     that has sent no keep-alive for three seconds. Each 64 KiB of a long record count as one.
//   - consensus-snapshot carries the requests of snapshot transfers along the same paths.
//   - consensus-versions brings the members' signed statements about rule versions. A peer may lack it.
//
// The origin of a payload pushes it with its fact if it has at most 16 KiB, and a relay if it has at
// most 1 KiB. A larger one has up to 64 parts, whose hashes the origin signs in a manifest. Each
// neighbour of the origin starts at another part, and offers every part as soon as it has checked it.
// A replica asks one peer for its share of the parts, or for as many as arrive in 25 ms if that is more.
// It asks the origin for all of them if that origin's earlier transfers say that relays would be slower.
// Without a usable manifest a payload is fetched whole from one peer.
//
// With a [Mempool] the origin also pushes a recipe, which names the payload's transactions by short
// IDs. Replicas further away ask one peer for it. A replica keeps the rebuilt parts that match the
// manifest, and asks only for the cells, each a 64th of a part, that the others lack. A false recipe
// or cell only makes it fetch whole parts. Recipes go to the peers whose subscription asks for them.
//
// Heavy members and the peers of p2p.Conn.IsTrusted are trusted, and are scheduled as if there were no other
// peers. Likewise another peer that has delivered never waits for one that has not, and only a peer that
// was late waits for another such peer. An item may therefore come once from each of these standings.
// Once public peers have sent 256 MiB of unfinished records of over 1 MiB, the session of the second oldest is reset.
// Light members share a budget of the same size.
//
// A [Router] runs the sessions of several groups over one network, without a node. It may keep a group private,
// and then refuses a stranger with a hello that says so.
//
// # Components
//
// The first three sessions are served by these components, which newGossip connects. Each holds only
// earlier ones. All run on the gossip task, so they need no locks. A session hands that task its input as an
// event, and each turn of the task commits its output in one transaction.
//
//   - peerSet owns the list of peers with their sessions, and knows who is trusted.
//   - fetchJobs owns the running requests, the peers' standings and the estimates of speed.
//   - payloadSet owns the payloads and their parts. It checks, announces and delivers them.
//   - payloadFetcher owns the searches for missing payloads, and chooses whom to ask for what.
//   - relayPlanner owns our subscription, and chooses the relays for each member's votes.
//   - factRelay owns the schedule of repairs. It sends facts, each after the payloads that it names.
//   - catchUp owns the fetched decisions. A second task has the replica verify them.
//   - strandedWatch notices that the peers have pruned the next decision.
//
// The other sessions have a type each: direct, snapshots and versionGossip.
//
// # Concurrency
//
// All methods may be called from any task, but only one [Transport.Run] may run at a time.
//
// # Errors
//
// Sessions end with the errors of p2p.Session, [ErrGroup] or [ErrNotMember]. Malformed records, false
// proofs and corrupt parts are violations. Exceeding a configured size is marked p2p.Unproven.
//
// # Limits
//
// For each peer a replica holds at most one incoming record per session, 256 KiB of announcements and
// 8 MiB of records per outgoing session. What does not fit is dropped; repair or the protocol sends
// it again. Catch-up stops asking ahead once 32 MiB are waiting, of which trusted peers count
// only their own. Direct messages may be lost, and
// reordered when routes change. A Byzantine member on a route can drop or repeat them, but not forge them.
// While a member has no route, the messages that wait for it are dropped every five seconds.
package transport
