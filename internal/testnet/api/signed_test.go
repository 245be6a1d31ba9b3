package api

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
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

func TestSignedIsDecodedAsAnyOtherFile(t *testing.T) {
	hash := chain.HashOf([]byte{1})
	for _, text := range []string{
		`{"tx": "01"}`, fmt.Sprintf(`{"tx": "01", "hash": "%x"}`, hash[:]), `{"tx": "01", "hash": null}`, `{"tx": "01", "hash": "01"}`,
		`{"TX": "01"}`, `{"tx": "02", "tx": "01"}`, `{"tx": "01", "fee": 1}`, `{"tx": "01"} {}`, `{"tx": 1}`, `{}`, `null`,
	} {
		var want Signed
		_, wantErr := textfile.ParseJSON([]byte(text), &want)
		got, err := decodeSigned([]byte(text))
		require.Equal(t, want, got, text)
		require.Equal(t, fmt.Sprint(wantErr), fmt.Sprint(err), text)
	}
}

func TestPlainSignedTakesFewAllocations(t *testing.T) {
	hash := chain.HashOf([]byte{1})
	text := fmt.Appendf(nil, `{"tx": "01", "hash": "%x"}`, hash[:])
	plain := testing.AllocsPerRun(100, func() { _, _ = decodeSigned(text) })
	withLines := testing.AllocsPerRun(100, func() { _, _ = textfile.ParseJSON(text, new(Signed)) })
	t.Logf("%v allocations, and %v with the lines of the fields", plain, withLines)
	require.Less(t, 3*plain, withLines)
}
