// Package sdktest runs synod-abci beside the Cosmos SDK chain of ../../sdkapp, and uses the network
// through the SDK's commands, its REST server, CosmJS and an IBC relayer.
// .ci/cosmos builds the programs and runs it.
package sdktest
