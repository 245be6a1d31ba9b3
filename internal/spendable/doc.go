// Package spendable recognizes values that cannot be the public key of an account, for warnings.
//
// # Limits
//
// Half of all values pass, so it reveals a list of hashes, but only half of all mistyped keys.
package spendable
