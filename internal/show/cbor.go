package show

import "github.com/fxamacker/cbor/v2"

const decodedMax = 4096 // bytes

// Two major types of RFC 8949.
const (
	majorArray = 4
	majorMap   = 5
)

// decoded returns b in CBOR's diagnostic notation. It accepts only arrays and maps, since almost any
// short data is some other item of CBOR.
func decoded(b []byte) (text string, ok bool) {
	major := b[0] >> 5
	if len(b) < 2 || len(b) > decodedMax || major != majorArray && major != majorMap {
		return "", false
	}
	text, err := cbor.Diagnose(b)
	return text, err == nil
}
