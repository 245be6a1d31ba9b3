// Package authority is a proof-of-authority node for signed payments. It is built from mempool, chainsel,
// relay and leaderschedule, without package node. The keys of the genesis take turns to make blocks.
//
// Use it only among leaders who trust each other. Give [Node].Sessions to mesh.Run, as examples/pow does.
// docs/guides/build-a-node-from-modules.md explains the code.
package authority
