// Package deploy writes a Compose file or Kubernetes manifests for a new network.
//
// # Concurrency
//
// Options is a plain value. One process writes a network's directory at a time.
//
// # Errors
//
// [Options.Hosts] names the flag that is not valid. [Options.Write] never replaces a file.
// [Refresh] leaves a file unchanged in which it does not find the network's genesis.
//
// # Limits
//
// Each node has a StatefulSet of its own, because the pods of one set cannot mount different
// Secrets, and no validator should be able to read another's key.
package deploy
