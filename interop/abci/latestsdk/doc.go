// Package latestsdk tests a chain on the latest release of the Cosmos SDK, in one module and one process
// with abci.New. The chain has only accounts and a bank. bash .ci/cosmos runs the test.
//
// The test's files need the build tag latestsdk. Without it, the gate's staticcheck would compile a second SDK.
//
// Raise the SDK here whenever it has a new release. The chain in ../sdkapp cannot follow, because it must
// replay the blocks that earlier releases have recorded.
package latestsdk
