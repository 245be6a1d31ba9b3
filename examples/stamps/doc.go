// Package stamps is a timestamping chain, which records when it first saw each digest. Any BFT protocol
// of the consensus host makes its blocks final. It is built on package bftchain, without package node.
//
// Give [Node].Sessions to mesh.Run, as the Example does.
// docs/guides/build-a-node-from-modules.md explains the code.
package stamps
