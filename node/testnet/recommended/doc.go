// Package recommended gives a program encrypted account keys, and addresses with a checksum:
//
//	func main() { testnet.Main(recommended.Apply(App().Spec())) }
//
// Neither changes a genesis or a block, so an existing program can adopt them too.
//
// # Limits
//
// A program that uses this package needs the modules filippo.io/age and github.com/btcsuite/btcd/btcutil,
// which is why package testnet does not include it.
package recommended
