// Package scenarios tests the consensus host through its public API, with toy and real protocols.
// Beside the host's own tests, these would make go test compile every protocol a second time.
package scenarios
