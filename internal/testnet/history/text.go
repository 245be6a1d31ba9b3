package history

import (
	"encoding/hex"
	"fmt"

	"github.com/synodkit/synod/chain/cbor"
)

// The first byte of a stored text names its form. Addresses are most of an item, and the store caches
// items uncompressed. The short forms halve a payment, so a page finds twice as many in that cache.
const (
	plainText  = 'p'
	hexText    = 'x' // the bytes that lower-case hexadecimal digits stand for
	senderText = 's' // nothing follows, since the text equals the item's sender
)

// appendText writes a byte string, since the texts of a ledger need not be UTF-8.
func appendText(b []byte, text, sender string) []byte {
	stored := make([]byte, 0, 128)
	switch {
	case text == sender:
		stored = append(stored, senderText)
	case isLowerHex(text):
		stored, _ = hex.AppendDecode(append(stored, hexText), []byte(text)) // the digits are checked
	default:
		stored = append(append(stored, plainText), text...)
	}
	return cbor.AppendBytes(b, stored)
}

func isLowerHex(text string) bool {
	for _, c := range []byte(text) {
		if (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return false
		}
	}
	return len(text)%2 == 0
}

// decodeText returns the text of a byte string that appendText has written.
func decodeText(stored []byte, sender string) (string, error) {
	if len(stored) > 0 {
		switch stored[0] {
		case plainText:
			return string(stored[1:]), nil
		case hexText:
			return hex.EncodeToString(stored[1:]), nil
		case senderText:
			return sender, nil
		}
	}
	return "", fmt.Errorf("a text has the unknown form %.1q", stored)
}
