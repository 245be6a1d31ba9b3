// Package bech32address writes and reads the form of an address that has a checksum: the key in Bech32m
// (BIP 350), with the human-readable part "synod". It detects any change of up to four characters.
// docs/formats.md states the form.
//
// [Codec] is the default of spec.Ledger.AddressCodec, and a wallet can use it directly.
//
// # Concurrency
//
// The package has no state.
//
// # Errors
//
// No error suggests a correction. A checksum that was made to fit a mistyped key would burn the payment.
//
// # Limits
//
// An address names no chain, since its key can sign on all of them.
package bech32address
