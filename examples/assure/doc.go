// Command assure says what is known of a consensus family, and how it is known: latencies in message delays; whole replicas in simulated networks with crashes,
// partitions, twins and disks that fail, and in the random campaign of operational faults; its rules searched in small models
// and walked in large ones, each conjunct of each guard deleted in turn, durable variables forgotten in a crash.
//
//	go run ./examples/assure --family raft
//	go run ./examples/assure --family tendermint
//	go run ./examples/assure --family raft --seeds 2000
//	go run ./examples/assure --family tendermint --drop "L36 polka/2f+1 PREVOTE(h,r,v)"
//
// It exits with 0 if everything is as it must be, and with 1 if not, saying what is wrong. With --drop it deletes one conjunct, and exits
// with 1 naming it and the violation that follows, or with 0 if nothing does. A whole run takes minutes, and shows its progress.
//
// It shows packages consensus/rule/explore and sim at work. What it runs is in the packages assure of the families, whose tests run more of it.
package main
