// Package secrets writes the files that hold private keys and other secrets.
//
// Only its owner can read such a file, and a rule in the .gitignore beside it keeps it out of Git. The rule
// is written first, and moves with the folder. It hides no public file of that folder, such as a genesis.
//
// # Concurrency
//
// The package has no state. Several processes may write to one folder, and a rule may then appear twice.
//
// # Errors
//
// If the rule cannot be written, neither is the secret. Otherwise the errors are those of package durable.
//
// # Limits
//
// Git goes on tracking a file that it tracks already, whatever the rules say.
package secrets
