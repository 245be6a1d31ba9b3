// Package machine runs a sequential state machine, such as etcd's RawNode, as a networked component.
// The machine takes messages and ticks and returns writes and messages. It needs no locks, tasks or
// transactions, and runs unchanged on libp2p and in the simulator. Package sim/campaign tests it.
//
// # Concepts
//
// A [Runner] gives its [Machine] all inputs that are waiting, and then asks for the [Output]. It makes
// the writes durable before it sends any of the messages, so a crash never takes back what a peer has
// seen. The program restores the machine from the store before each run.
//
// Messages may be lost: when a connection breaks, a peer is unreachable, or its queue is full. The
// machine must repeat what matters. Senders are authenticated by the network.
//
// A run can be replayed only if the machine is deterministic. It must count ticks instead of reading a
// clock, draw from a generator seeded by env.Rand, and not let the order of a map reach its output.
//
// # Concurrency
//
// The machine is called by one task, and gets no input while its output is being written. Other tasks
// reach it through [Runner.Do]. The runner shares its network with meshes, the consensus host and
// runners of other names. A second runner of one name fails with mesh.ErrTaken.
//
// # Errors
//
// A failed write, an error of Machine.Output or Output.Then, and a message over the size limit end
// [Runner.Run]. Restore a new machine then, since the old one is ahead of its store.
//
// # Limits
//
// The inbox and the queue of each peer hold 1,024 messages and four times Config.MessageBytesMax. A peer
// that has left keeps an idle task until Run ends.
package machine
