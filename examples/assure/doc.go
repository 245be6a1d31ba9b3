// Command assure says what is known of a consensus family, and how it is known: latencies in message delays; whole replicas in simulated networks with crashes,
// partitions, twins and disks that fail, and in the random campaign of operational faults; its rules searched in small models
// and walked in large ones, each conjunct of each guard deleted in turn, durable variables forgotten in a crash.
//
//	go run ./examples/assure --family raft
//	go run ./examples/assure --family tendermint
//	go run ./examples/assure --family raft --seeds 2000 --long
//	go run ./examples/assure --family jolteon --seeds 2000 --shard 3/8
//	go run ./examples/assure --family tendermint --drop "L36 polka/2f+1 PREVOTE(h,r,v)"
//
// It exits with 0 if everything is as it must be, and with 1 if not, saying what is wrong. With --drop it deletes one conjunct, and exits
// with 1 naming it and the violation that follows, or with 0 if nothing does. A run shows its progress. --long adds the large
// models, and --shard divides the seeds among several machines. --network runs one simulation, and --timeout
// limits the time. The last line says PASS, FAIL or INCOMPLETE.
//
// It runs the checks of package consensus/assure on the protocols of package catalog/builtin.
package main
