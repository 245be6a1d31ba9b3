package api

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/textfile"
)

func TestBodyInUTF16WithoutAMarkIsToldFromABinaryOne(t *testing.T) {
	for _, object := range []string{"{\x00}\x00", "\x00{\x00}"} {
		_, err := unwrapSigned([]byte(object))
		require.ErrorIs(t, err, textfile.ErrEncoding)
	}
	for _, binary := range []string{"\x00\x01", "\x82\x00", "{\x00\xff"} {
		raw, err := unwrapSigned([]byte(binary))
		require.NoError(t, err)
		require.Equal(t, binary, string(raw))
	}
}
