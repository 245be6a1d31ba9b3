// Package services is the life-cycle campaign for state machines of package service.
//
// A run founds a cluster and then has several episodes. In each, up to three events overlap under
// client load. When they are over, the operator follows the members' advice and the oracles judge.
// The clients follow the leader, are pinned to each member, or wait for a quorum. They write, repeat
// idempotency keys, and read over the network and in the members' own processes.
//
// # Options
//
// A seed draws 1 to 5 voters, or 4 to 7 under a Byzantine protocol, and sometimes a learner. It draws
// the first release and the first rules, a Timeout from 200ms to 3s, latency, loss, bandwidth and the
// time of a sync. It also draws DiskReserve, Canonical, CommandBytes, a second disk for the machine,
// SnapshotEvery and Keep, and for a log Trailing, Heartbeat, Lease, MessageBytes, FlightBytes and
// CatchUpBytes. Service.Vary draws the protocol's own parameters. The first line of a run's history lists
// them all.
//
// # Events
//
//   - Machines: kills and power losses, also during recovery and of all members; orderly restarts;
//     absences that outlast compaction; pauses; an Apply that hangs or is not deterministic; clocks that
//     drift, or jump by up to a year.
//   - Disks stall, fail, are lost, or are filled by other programs.
//   - Links refuse connections, go silent in one or both directions, or become slow.
//   - Clients offer three times what Apply can do, or use a version before it is active.
//   - A Byzantine voter runs twice, and each copy talks to a part of the others.
//   - In the subjects with a liar, a voter lies as package liar describes. No other may be accused.
//   - The operator adds, promotes, demotes, removes and replaces members, readmits one after
//     DeleteGroup, transfers the leadership, and asks for snapshots. It upgrades, rolls back before and
//     after the activation, switches the rules, restores a backup and recovers from a lost quorum.
//     After the last episode it tries a backup with the key and address of a live member.
//
// # Oracles
//
// The campaign numbers each command, and records what the first member does with it. All else is compared
// with that history, so no model of the machine is needed. Bounds are in multiples of Config.Timeout.
//
//   - Every member applies the same commands, unchanged, with the same version, time and result. Its
//     state is compared after each start and restore, at every 16th index and after each episode.
//   - An acknowledged command is applied once and returns its result. One that has failed for certain is
//     never applied. An orderly restart loses nothing, and a backup has all that was acknowledged before it.
//   - A read sees a state no older than what any client had seen at its start.
//   - While a quorum is healthy, each client is answered within 30 timeouts, plus as long as it had
//     waited before the faults last changed. This is not judged during overload, with full disks or a
//     slow uplink, or for the rest of an episode in which the members change.
//   - Within 200 timeouts of the last fault, all members have caught up, all clients are served, and
//     every Status has the true members, leader, version and rules, and no warning.
//   - A version is active only once all members run it. The agreed time never decreases, and one wrong
//     clock moves it ahead by less than two minutes.
//   - No member stops without a cause. A removed one says so within 200 timeouts, and a diverged one is
//     named or stops within three minutes.
//   - If an event is alone in its episode, operations succeed at once, a silent member is reported within
//     10 timeouts, a full disk within 30, a stopping leader hands over within half a timeout, and at least a
//     third of the capacity is answered in time under overload, if a single call takes under a third of the deadline.
//     Writes also succeed within 30 timeouts while the voters whose disks have room are a quorum.
//   - No member fills a disk on which other programs leave half of its reserve. A disk holds at most 64 KiB,
//     twice the log that the options keep, and four times the state with its sessions. A replica's memory is at
//     most 1 MiB, 256 KiB per member, and three times that log and state. A transfer may delay pruning by 90s.
//
// # Concurrency
//
// A run belongs to one simulation, whose tasks run one at a time, so they share plain fields.
//
// # Errors
//
// A run ends at the first objection of an oracle, with a trial.Violation.
//
// # Limits
//
// Hashes replace the signatures of consensus messages. A Byzantine member sends only facts that decode. Each node
// runs one group, and no client uses watches or ProposeAsLeader. The memory oracle does not see the machine.
package services
