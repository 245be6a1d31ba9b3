// Package recommended gives a ledger the defaults that a new chain should have. Package testnet alone
// keeps those of the first release, because programs rely on them. A new program is:
//
//	func main() { testnet.Main(recommended.Apply(App().Spec())) }
//
// A stored network keeps its genesis and its protocol, so an existing program can adopt the defaults
// too. docs/node.md compares both sets.
//
// # Limits
//
// A later release may add defaults. A program that uses this package needs the modules filippo.io/age and
// github.com/btcsuite/btcd/btcutil.
package recommended
