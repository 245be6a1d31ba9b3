package show

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDecodedShowsArraysAndMaps(t *testing.T) {
	for raw, want := range map[string]string{"\x82\x01\x41\xff": "[1, h'ff']", "\xa1\x61a\xf5": `{"a": true}`} {
		text, ok := decoded([]byte(raw))
		require.True(t, ok, want)
		require.Equal(t, want, text)
	}
}

func TestDecodedRefusesOtherData(t *testing.T) {
	for name, raw := range map[string]string{
		"another item":   "\x61a",
		"a missing byte": "\x82\x01",
		"a further byte": "\x81\x01\x00",
		"a false length": "\x9b\xff\xff\xff\xff\xff\xff\xff\xff\x00",
		"no UTF-8":       "\x81\x61\xff",
		"too long":       "\x99\x10\x00" + strings.Repeat("\x00", decodedMax),
	} {
		_, ok := decoded([]byte(raw))
		require.False(t, ok, name)
	}
}
