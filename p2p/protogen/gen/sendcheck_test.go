package gen_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/protogen/gen/testdata/kinds"
)

func TestEncoderRefusesWhatDecoderWould(t *testing.T) {
	const limit = 1 << 16
	for want, m := range map[string]*kinds.Kinds{
		`Word is not UTF-8: "a\xff"`:                 {Word: "a\xff"},
		"Keys has 65537 elements, limit is 65536":    {Keys: make([]kinds.Key, limit+1)},
		"Grid[i] has 65537 elements, limit is 65536": {Grid: [][]uint16{{1}, make([]uint16, limit+1)}},
	} {
		t.Run(want, func(t *testing.T) {
			body, err := m.AppendTo(nil)
			if err == nil {
				t.Fatalf("encoded, and the decoder says: %v", new(kinds.Kinds).ParseFrom(body))
			}
			require.ErrorIs(t, err, chain.ErrEncoding)
			require.ErrorContains(t, err, want)
			_, err = chain.Marshal(m)
			require.ErrorIs(t, err, chain.ErrEncoding, "reflection gives the same error")
		})
	}
	largest := &kinds.Kinds{Word: kinds.Word(strings.Repeat("\ufffd", limit)), Blob: make([]byte, limit+1), Keys: make([]kinds.Key, limit)}
	body, err := largest.AppendTo(nil)
	require.NoError(t, err)
	require.NoError(t, new(kinds.Kinds).ParseFrom(body))
}
