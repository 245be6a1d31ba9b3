// Package healing has only tests. They take every protocol of the catalogue through a return after
// pruning, a lost disk and a restore of all members, and test state sync against faults and forgeries.
// A campaign restarts the nodes of honest networks with drawn settings, slows a validator's link and
// deletes a generation file. It fails if any node is stranded.
//
// # Concurrency
//
// The tests run one at a time.
//
// # Errors
//
// A failed simulation names its seed and the state of every node.
//
// # Limits
//
// The networks are simulated. With -long the same script also runs on processes of examples/testnet.
package healing
