// Package service compares package service with hashicorp/raft, etcd and ZooKeeper. Each system runs
// as three processes on loopback, syncs its log, and overwrites 1,024 keys with 128-byte values.
//
//	apt-get install zookeeper
//	(cd "$(mktemp -d)" && go mod init etcd && go get go.etcd.io/etcd/server/v3@v3.7.5 &&
//		go build -o "$(go env GOPATH)/bin/etcd" go.etcd.io/etcd/server/v3)
//	go test -run '^$' -bench . -benchtime 1x .
//
// The benchmarks start and stop all servers, and skip those that are not on the PATH. They need Linux,
// and a temporary directory on a real disk with 8 GB free. ZooKeeper runs under load for 75 s
// (-jvm-warmup) before it is measured, so that the JVM has compiled it.
//
// BenchmarkWrites has closed-loop clients at the leader. hashicorp/raft, with its TCP transport, bolt
// store and log cache, has no client protocol: its clients run in the leader's process, and so do
// ours in the loads named "embedded". etcd and ZooKeeper are used through their Go clients, with one
// shared connection and with one per client. In the loads named "pausing", 128 clients with their own
// connections sleep between writes, so their median latency is what counts. cpu-µs/write counts servers and clients.
//
// BenchmarkIdleGroups runs 100 groups on three nodes, and adds up the CPU of the three processes.
//
// BenchmarkTransfer adds a third member to a cluster with 1 GB in a DiskMap, under a steady load.
//
// The figures are in docs/performance.md.
package service
