package light_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/sim"
)

func TestBadConfigurationIsRefused(t *testing.T) {
	h := newHistory(t)
	for i, c := range []struct {
		want   string
		change func(*light.Config)
	}{
		{"needs Verifier and Source", func(c *light.Config) { c.Verifier = nil }},
		{"needs Verifier and Source", func(c *light.Config) { c.Source = nil }},
		{"Config.TrustPeriod is 0s", func(c *light.Config) { c.TrustPeriod = 0 }},
		{"Config.TrustPeriod is -1s", func(c *light.Config) { c.TrustPeriod = -time.Second }},
		{"Config.Genesis", func(c *light.Config) { c.Genesis.SlotLength = 0 }},
		{"Config.Trust: ", func(c *light.Config) { c.Trust = new(light.Trust) }},
	} {
		cfg := light.Config{Genesis: h.genesis, Verifier: h.verifier(), Source: h, TrustPeriod: light.Forever}
		c.change(&cfg)
		_, err := light.New(cfg)
		require.ErrorContains(t, err, c.want, i)
	}
}

func TestEachBlockIsVerifiedFromAnyTrust(t *testing.T) {
	h := newHistory(t)
	pinned := h.secondSet()
	pinned.Pin = h.blocks[newest].Block.Header.Tip()
	for _, trust := range []*light.Trust{nil, h.secondSet(), pinned} {
		for height, want := range h.blocks {
			got, err := h.client(light.Config{Trust: trust}).Verify(t.Context(), height)
			require.NoError(t, err)
			require.Equal(t, want.Block, got.Block)
		}
	}
}

func TestWrongAnswerChangesNothing(t *testing.T) {
	for i, c := range []struct {
		want string
		lie  func(*history)
	}{
		{"is not block 5", func(h *history) { h.blocks[5] = light.Certificate{} }},
		{"is not block 5", func(h *history) { h.blocks[5] = h.blocks[2] }},
		{"is no transition", func(h *history) { h.change.Block = chain.Block{} }},
		{"is no transition", func(h *history) { h.change = h.blocks[2] }},
		{"is no transition", func(h *history) { h.change = h.certify(0, chain.Fields{}, only(2)) }},
		{"is no member", func(h *history) { h.change = h.certify(1, h.fields(handover), only(1)) }},
	} {
		h := newHistory(t)
		c.lie(h)
		client := h.client(light.Config{Source: &impatient{history: h}})
		_, err := client.Verify(t.Context(), 5)
		require.ErrorIs(t, err, light.ErrForged, i)
		require.ErrorContains(t, err, c.want, i)
		require.Equal(t, light.GenesisTrust(h.genesis), client.Trust(), i)
	}
}

// impatient ends a client that keeps asking for transitions.
type impatient struct {
	*history
	requests int
}

func (s *impatient) Transition(ctx context.Context, after chain.BlockNo) (light.Certificate, error) {
	s.requests++
	if s.requests > int(newest) {
		return light.Certificate{}, errors.New("the client is in a loop")
	}
	return s.history.Transition(ctx, after)
}

func TestAncestorsMustLinkToASignedBlock(t *testing.T) {
	for i, c := range []struct {
		want  string
		alter func(*history, *light.Certificate)
	}{
		{"not the parent of block", func(_ *history, c *light.Certificate) { c.Block.Header = nil }},
		{"not the parent of block", func(h *history, c *light.Certificate) {
			fields := c.Block.Header.Fields()
			fields.Slot++
			*c = h.certify(0, fields, c.Next)
		}},
		{chain.ErrBody.Error(), func(_ *history, c *light.Certificate) { c.Block.Body = []byte("body 9") }},
	} {
		for height := chain.BlockNo(1); height <= handover; height++ {
			h := newHistory(t)
			client := h.client(light.Config{Trust: h.secondSet()})
			altered := h.blocks[height]
			c.alter(h, &altered)
			h.blocks[height] = altered
			_, err := client.Verify(t.Context(), 1)
			require.ErrorIs(t, err, light.ErrForged, "case %d at block %d", i, height)
			require.ErrorContains(t, err, c.want, "case %d at block %d", i, height)
		}
	}
}

func TestLaggingSourceIsNoForger(t *testing.T) {
	h := newHistory(t)
	h.blocks[0] = h.blocks[2]
	_, err := h.client(light.Config{Trust: h.secondSet()}).Verify(t.Context(), 0)
	require.ErrorIs(t, err, light.ErrNotFound)
	require.ErrorContains(t, err, "before the trusted set")

	pinned := light.GenesisTrust(h.genesis)
	pinned.Pin = h.blocks[newest].Block.Header.Tip()
	_, err = h.client(light.Config{Trust: &pinned}).Verify(t.Context(), 0)
	require.ErrorIs(t, err, light.ErrNotFound)
	require.ErrorContains(t, err, "before the pinned block")
}

func TestSignedBlockOfAnotherHistoryIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		pinned bool
		lost   chain.Fields
	}{
		"beside the pin":        {true, chain.Fields{BlockNo: 4, Slot: 41}},
		"older than the pin":    {true, chain.Fields{BlockNo: 5, Slot: 39}},
		"older than the newest": {false, chain.Fields{BlockNo: 5, Slot: 39}},
	} {
		h := newHistory(t)
		trust := h.secondSet()
		known := h.blocks[4].Block.Header.Tip()
		if c.pinned {
			trust.Pin = known
		} else {
			trust.Newest = known
		}
		h.blocks[0] = h.certify(1, c.lost, nil)
		_, err := h.client(light.Config{Trust: trust}).Verify(t.Context(), 0)
		require.ErrorIs(t, err, light.ErrAbandoned, name)
	}
}

func TestTransitionThatCannotBeSavedIsNotAdopted(t *testing.T) {
	h := newHistory(t)
	failure := errors.New("the disk is full")
	client := h.client(light.Config{Verified: func(context.Context, light.Certificate) error { return failure }})
	_, err := client.Verify(t.Context(), newest)
	require.ErrorIs(t, err, failure)
	require.Equal(t, light.GenesisTrust(h.genesis), client.Trust())

	failure = nil
	_, err = client.Verify(t.Context(), newest)
	require.NoError(t, err)
	require.Equal(t, only(1), client.Trust().Validators)
}

// emptyPages answers each request for transitions with none, instead of light.ErrNotFound.
type emptyPages struct{ *history }

func (emptyPages) PagesFor(light.Source) bool { return true }

func (emptyPages) Transitions(context.Context, chain.BlockNo) ([]light.Certificate, error) {
	return nil, nil
}

func TestEmptyPageHoldsNoTransition(t *testing.T) {
	h := newHistory(t)
	client := h.client(light.Config{Source: emptyPages{h}})
	_, err := client.Verify(t.Context(), 2)
	require.NoError(t, err)
	_, err = client.Verify(t.Context(), newest)
	require.ErrorContains(t, err, "is no member")
}

func TestTrustExpires(t *testing.T) {
	h := newHistory(t)
	var within, beyond error
	report := sim.Run(1, func(ctx context.Context) error {
		age := env.Since(ctx, h.genesis.Start)
		_, within = h.client(light.Config{TrustPeriod: age}).Verify(ctx, newest)
		_, beyond = h.client(light.Config{TrustPeriod: age - time.Second}).Verify(ctx, newest)
		return nil
	})
	require.NoError(t, report.Err)
	require.NoError(t, within)
	require.ErrorIs(t, beyond, light.ErrExpired)
}
