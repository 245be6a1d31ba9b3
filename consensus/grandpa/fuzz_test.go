package grandpa

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/tamper"
)

// No vote, hint, suggestion or justification of one voter stops or splits the others.
func FuzzMessages(f *testing.F) {
	p := newProtocol(true).family()
	for message := range uint8(8) {
		f.Add(uint8(1), message, uint16(12+3*message), []byte{0xff}, int8(0))
	}
	f.Fuzz(func(t *testing.T, sender, message uint8, offset uint16, raw []byte, shift int8) {
		result, err := tamper.Run(p, tamper.Edit{Sender: sender, Message: message % 16, Offset: offset, Bytes: raw, Shift: shift})
		require.NoError(t, err)
		require.True(t, result.Edited)
	})
}
