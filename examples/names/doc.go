// Command names is a name registry on its own blockchain, built with package kvledger.
// docs/kvledger.md explains what it uses.
package main
