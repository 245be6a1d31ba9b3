// Package blocks has the records of an ABCI chain, and the rules that relate them.
//
// A [Genesis] gives the first [State], and each [Block] leads to the next. Validators sign a decided
// block with a [Vote]. A [DoubleVote] or a [DoubleHeader] proves that one has signed twice. [Rules]
// verifies the signatures of all these. The package uses no store, network, clock or application.
//
// # Formats
//
// Records are stored, sent and hashed as CBOR arrays of their exported fields, in order. Adding, moving
// or exporting a field therefore changes a format, unless the field has the tag `cbor:"-"`.
package blocks
