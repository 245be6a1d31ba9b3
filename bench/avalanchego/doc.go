// Package avalanchego compares snowman.Tree with avalanchego v1.15.0, poll by poll, on random block
// trees and votes: when each poll ends, what is preferred, and what is accepted and rejected. It is a
// module of its own, since avalanchego's Snowman needs cgo and gRPC:
//
//	cd bench/avalanchego && go test -v -long -bench . .
//
// That command prints the results.
package avalanchego
