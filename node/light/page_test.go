package light_test

import (
	"context"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/light"
)

// endless always has another transition.
type endless struct{ *history }

func (s endless) Transition(context.Context, chain.BlockNo) (light.Certificate, error) {
	return s.change, nil
}

func TestPagesAreBounded(t *testing.T) {
	h := newHistory(t)
	raw := h.change.Bytes()
	framed := len(raw) + 8
	for bytesMax, want := range map[int]int{framed - 1: 0, framed: 1, 2*framed - 1: 1, math.MaxInt: light.PageMax} {
		page, err := light.EncodePage(t.Context(), endless{h}, 0, bytesMax)
		require.NoError(t, err)
		require.Equal(t, want, len(page), "%d bytes", bytesMax)
	}
	for _, sent := range []int{light.PageMax, light.PageMax + 1} {
		all, err := light.DecodePage(slices.Repeat([][]byte{raw}, sent))
		require.NoError(t, err)
		require.Equal(t, light.PageMax, len(all))
	}
}

// onePage has two transitions, and sends them only together.
type onePage struct {
	*history
	page []light.Certificate
}

func (*onePage) PagesFor(light.Source) bool { return true }

func (s *onePage) Transitions(context.Context, chain.BlockNo) ([]light.Certificate, error) {
	page := s.page
	s.page = nil
	return page, nil
}

func TestEachTransitionOfAPageIsUsedOnce(t *testing.T) {
	h := newHistory(t)
	source := &onePage{h, []light.Certificate{h.change, h.certify(1, h.fields(4), only(2))}}
	h.blocks[newest] = h.certify(2, h.fields(newest), nil)
	client := h.client(light.Config{Source: source})
	_, err := client.Verify(t.Context(), newest)
	require.NoError(t, err)
	require.Equal(t, only(2), client.Trust().Validators)
}
