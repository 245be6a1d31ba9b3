package codec

import (
	"slices"

	"github.com/synodkit/synod/chain/cbor"
)

// The major types of CBOR, and some whole first bytes.
const (
	majorUint byte = iota << 5
	majorNegative
	majorBytes
	majorText
	majorArray
	majorMap
	majorTag
	majorSimple

	falseByte   = 0xf4
	nullByte    = 0xf6
	float64Byte = 0xfb
	indefinite  = 31 // in the low five bits
)

func appendHead(b []byte, major byte, n uint64) []byte {
	at := len(b)
	b = cbor.AppendUint(b, n)
	b[at] |= major
	return b
}

func appendText(b []byte, s string) []byte {
	return append(appendHead(b, majorText, uint64(len(s))), s...)
}

// setMapHead replaces the placeholder byte at an offset by the head of a map with n pairs.
func setMapHead(b []byte, at, n int) []byte {
	var head [9]byte
	return slices.Replace(b, at, at+1, appendHead(head[:0], majorMap, uint64(n))...)
}

// readHead splits well-formed CBOR after its first head.
func readHead(b []byte) (major byte, n uint64, rest []byte) {
	major, info := b[0]&0xe0, b[0]&0x1f
	if info < 24 || info == indefinite {
		return major, uint64(info), b[1:]
	}
	end := 1 + 1<<(info-24)
	for _, digit := range b[1:end] {
		n = n<<8 | uint64(digit)
	}
	return major, n, b[end:]
}

func allZero(b []byte) bool { return !slices.ContainsFunc(b, func(x byte) bool { return x != 0 }) }
