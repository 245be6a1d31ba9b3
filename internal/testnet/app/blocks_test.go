package app

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

type heavyChain struct {
	*pruningChain
	body []byte
}

func (c heavyChain) Block(ctx context.Context, at chain.Point) (chain.Block, error) {
	b, err := c.pruningChain.Block(ctx, at)
	b.Body = c.body
	return b, err
}

func TestPageEndsAtItsBytes(t *testing.T) {
	for bodyBytes, want := range map[int]int{100: 10, pageBytesMax / 4: 4, 2 * pageBytesMax: 2} {
		n := newPruningNode(1000)
		n.Chain = heavyChain{n.Chain.(*pruningChain), make([]byte, bodyBytes)}
		page, err := n.BlockPage(t.Context(), 1, 10)
		require.NoError(t, err)
		require.Len(t, page, want)
	}
}

func TestSearchesReadEachStoredHeaderOnce(t *testing.T) {
	n := newPruningNode(1000)
	c := n.Chain.(*pruningChain)
	for _, h := range c.headers {
		_, err := n.heightOf(t.Context(), "000000000", 10)
		require.ErrorContains(t, err, "no hash of the last 10 blocks")
		height, err := n.heightOf(t.Context(), h.Hash().String()[:9], 10)
		require.NoError(t, err)
		require.EqualValues(t, h.BlockNo(), height)
	}
	require.Equal(t, 1000-10, c.readsLeft)
}
