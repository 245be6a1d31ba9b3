// Package scenarios tests the consensus host through its public API, with toy and real protocols.
// Beside the host's own tests, these would make go test compile every protocol a second time.
//
// # Limits
//
// It has only tests. For their coverage of the host, give go test the flag -coverpkg.
package scenarios
