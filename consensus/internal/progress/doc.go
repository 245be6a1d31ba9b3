// Package progress has only tests. They check, for all BFT protocols with rounds, that the host keeps
// deciding when blocks are slow or bad, and that it reports double votes.
//
// # Limits
//
// The clusters have four to six members, and run in the simulator.
package progress
