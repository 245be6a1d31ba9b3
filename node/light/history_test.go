package light_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/node/light"
)

// resumedAt returns the trust of a client that has verified a block after the handover.
func (h *history) resumedAt(height chain.BlockNo) *light.Trust {
	trust := h.secondSet()
	trust.Newest = h.blocks[height].Block.Header.Tip()
	trust.Slot = trust.Newest.Point.Slot
	return trust
}

// The client has verified block 5, in slot 50.
func TestWhichBlocksContradictTheNewest(t *testing.T) {
	for _, c := range []struct {
		height chain.BlockNo
		slot   chain.Slot
		next   []ledger.Validator
		want   error
	}{
		{4, 49, nil, nil},
		{5, 49, nil, light.ErrAbandoned},
		{6, 49, nil, light.ErrAbandoned},
		{6, 50, nil, nil},
		{4, 49, only(2), light.ErrAbandoned}, // the client would have seen that transition
		{6, 50, only(2), nil},
	} {
		h := newHistory(t)
		client := h.client(light.Config{Trust: h.resumedAt(newest)})
		h.blocks[c.height] = h.certify(1, chain.Fields{BlockNo: c.height, Slot: c.slot}, c.next)
		_, err := client.Verify(t.Context(), c.height)
		require.ErrorIs(t, err, c.want, "%+v", c)
	}
}

func TestOlderBlocksTakeNoTrustBack(t *testing.T) {
	h := newHistory(t)
	var transitions []chain.BlockNo
	client := h.client(light.Config{Verified: func(_ context.Context, c light.Certificate) error {
		transitions = append(transitions, c.Height())
		return nil
	}})
	want := *h.resumedAt(newest)
	for height := newest; height > 0; height-- {
		_, err := client.Verify(t.Context(), height)
		require.NoError(t, err, "block %d", height)
		require.Equal(t, want, client.Trust(), "block %d", height)
	}
	require.Equal(t, []chain.BlockNo{handover}, transitions)

	h.blocks[4] = h.certify(1, chain.Fields{BlockNo: 4, Slot: want.Slot}, nil)
	_, err := client.Verify(t.Context(), 4)
	require.NoError(t, err)
	require.Equal(t, want, client.Trust(), "a lower block of the same slot")
}

func TestBlockNeedsOnlyTheTransitionsBelowIt(t *testing.T) {
	for height, want := range map[chain.BlockNo]error{handover - 1: nil, handover: nil, handover + 1: light.ErrForged} {
		h := newHistory(t)
		h.change = h.certify(2, h.fields(handover), only(2))
		_, err := h.client(light.Config{}).Verify(t.Context(), height)
		require.ErrorIs(t, err, want, "block %d", height)
	}
}

// counting counts the requests to a source.
type counting struct {
	*history
	certificates, transitions int
}

func (s *counting) Certificate(ctx context.Context, height chain.BlockNo) (light.Certificate, error) {
	s.certificates++
	return s.history.Certificate(ctx, height)
}

func (s *counting) Transition(ctx context.Context, after chain.BlockNo) (light.Certificate, error) {
	s.transitions++
	return s.history.Transition(ctx, after)
}

func TestClientMakesNoNeedlessRequest(t *testing.T) {
	for _, c := range []struct {
		resumed, height           chain.BlockNo
		certificates, transitions int
	}{
		{4, 4, 1, 0}, // no transition can lie between the handover and the next block
		{4, 5, 1, 1},
		{5, 4, 2, 0}, // the source must show that it is of the trusted history
	} {
		h := newHistory(t)
		source := &counting{history: h}
		_, err := h.client(light.Config{Source: source, Trust: h.resumedAt(c.resumed)}).Verify(t.Context(), c.height)
		require.NoError(t, err)
		require.Equal(t, counting{h, c.certificates, c.transitions}, *source, "%+v", c)
	}
}
