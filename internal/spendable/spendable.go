package spendable

import "github.com/oasisprotocol/curve25519-voi/curve"

// Is reports whether a value is a point of the Ed25519 curve that has no small order. Nobody can sign
// for a value that is no point, and a key of small order has no secret.
func Is(key [32]byte) bool {
	encoded := curve.CompressedEdwardsY(key)
	point, err := curve.NewEdwardsPoint().SetCompressedY(&encoded)
	return err == nil && !point.IsSmallOrder()
}
