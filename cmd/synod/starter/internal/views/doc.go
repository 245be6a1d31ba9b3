// Package views holds the functions with which clients read the chain. Wallets can import it.
//
// No block depends on a view, so this package is never frozen. A release can add or repair a view without a vote.
package views
