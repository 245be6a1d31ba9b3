// Command names is a name registry on its own blockchain, built with package kvledger.
// docs/guides/build-a-chain.md explains it.
package main
