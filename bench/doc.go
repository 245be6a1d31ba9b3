// Package bench measures Synod beside peers that the main module does not depend on. It is a module of its own, so that
// they stay out of go.mod; run it from its folder:
//
//	go test -run xxx -bench . .
//
// docs/performance.md has the results.
//
// # Blocks beside gossipsub
//
// One of eight connected nodes publishes a block, and the benchmark waits until all have it. Every
// node verifies the header's signature before relaying. Synod delays relayed copies by 5 ms, which
// each further hop of a sparse network would add.
//
// # A topic beside gossipsub
//
// One of eight connected nodes publishes signed messages through package topic, and the benchmark waits
// until all have them. Gossipsub adds no signature of its own here, and has queues that hold a whole
// burst. So on both sides each node verifies one signature for each message, and no message is lost.
//
// # A header beside bulk
//
// While 60 KB blocks are fetched, a header is sent between the bodies on their stream, on its own
// stream of the same connection, and over its own socket. The number of signatures to verify per
// block varies up to 400, which is a block full of examples/coin transfers.
package bench
