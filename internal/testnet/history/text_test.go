package history

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

func TestEachTextReturnsAsItWasStored(t *testing.T) {
	texts := []string{"", "0", "00", "10", "ab", "AB", "abc", "s", "x00", "p", "\xff", address(1), address(2), strings.Repeat("f", 1000)}
	for _, sender := range texts {
		for _, text := range texts {
			e := entry(text, sender, text, texts...)
			e.Receipt.Failure, e.Receipt.Reason = text, sender
			item, err := decodeItem(new(chain.Genesis), place{}, appendItem(nil, chain.Point{}, e))
			require.NoError(t, err)
			require.Equal(t, e, Entry{Tx: item.Tx, Action: item.Action, From: item.From, Receipt: item.Receipt})
		}
	}
}

func TestRepeatedSenderIsSmallInTheStoreButCountsInAPage(t *testing.T) {
	const repeats = 100
	raw := appendItem(nil, chain.Point{}, entry("a", address(1), "k", slices.Repeat([]string{address(1)}, repeats)...))
	require.Less(t, len(raw), 3*repeats)
	item, err := decodeItem(new(chain.Genesis), place{}, raw)
	require.NoError(t, err)
	require.Greater(t, item.bytes, repeats*len(address(1)))
}
