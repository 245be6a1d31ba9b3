package light_test

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/node/light"
)

func TestEveryByteOfACertificateIsChecked(t *testing.T) {
	h := newHistory(t)
	verifier, first := h.verifier(), light.GenesisTrust(h.genesis)
	verify := func(raw []byte) error {
		c, err := light.DecodeCertificate(raw)
		if err == nil {
			_, err = verifier.Verify(first, c)
		}
		return err
	}
	raw := h.change.Bytes()
	require.NoError(t, verify(raw))
	for i := range raw {
		raw[i] ^= 1
		require.ErrorIs(t, verify(raw), light.ErrForged, "byte %d", i)
		raw[i] ^= 1
	}
}

func TestOnlyTheTrustedSetSignsAndHandsOver(t *testing.T) {
	h := newHistory(t)
	withNext := func(c light.Certificate, next []ledger.Validator) light.Certificate {
		c.Next = next
		return c
	}
	trusted := *h.secondSet()
	next, err := h.verifier().Verify(trusted, h.certify(1, h.fields(4), only(2)))
	require.NoError(t, err)
	require.Equal(t, light.Trust{Changes: 2, After: 4, Validators: only(2), Slot: 40}, next)
	for want, c := range map[string]light.Certificate{
		"it has no block":      {},
		"is no member":         h.certify(0, h.fields(4), nil),
		"begins after block 3": h.certify(1, h.fields(3), nil),
		"the header has []":    withNext(h.blocks[4], only(2)),
		"its digest is":        withNext(h.certify(1, h.fields(4), only(2)), only(3)),
		"the set is empty":     withNext(h.certify(1, h.fields(4), only(2)), nil),
		"duplicate key":        h.certify(1, h.fields(4), slices.Concat(only(2), only(2))),
	} {
		next, err := h.verifier().Verify(trusted, c)
		require.ErrorIs(t, err, light.ErrForged, want)
		require.ErrorContains(t, err, want)
		require.Equal(t, trusted, next, want)
	}
}

func TestProtocolWithoutProofsHasNoVerifier(t *testing.T) {
	_, err := light.NewVerifier(described{}, newHistory(t).genesis)
	require.ErrorIs(t, err, host.ErrUnprovable)
}

// fixedBody is a ledger whose blocks all have one body.
type fixedBody struct {
	coinLedger
	body []byte
}

func (l fixedBody) Body(coin.State, chain.Slot, []coin.Transfer) []byte { return l.body }
func (fixedBody) Apply(s coin.State, _ chain.Block) (coin.State, error) { return s, nil }
func (fixedBody) Transactions(chain.Block) ([][]byte, error)            { return nil, nil }

// A decision is the proof followed by the block. A sender can make a body end with a block of its own,
// and a source can then declare all before that to be the proof.
func TestBlockInsideADecidedBodyIsRefused(t *testing.T) {
	inner := newHistory(t).blocks[2].Block
	var honest, forged error
	withLedger(func(l coinLedger) coinLedger { return fixedBody{l, inner.Bytes()} }, func(ctx context.Context, g chain.Genesis, source light.Source) error {
		verifier, err := light.NewVerifier(tendermint.Protocol(), g)
		if err != nil {
			return err
		}
		outer, err := source.Certificate(ctx, inner.Header.BlockNo())
		if err != nil {
			return err
		}
		proof := slices.Concat(outer.Proof, bytes.TrimSuffix(outer.Block.Bytes(), inner.Bytes()))
		_, honest = verifier.Verify(light.GenesisTrust(g), outer)
		_, forged = verifier.Verify(light.GenesisTrust(g), light.Certificate{Block: inner, Proof: proof})
		return nil
	})
	require.NoError(t, honest)
	require.ErrorContains(t, forged, "the proof is for another block")
}

// A finality gadget's headers hold a signature, so the end of its proof announces the next validators.
func TestGadgetAnnouncesTheNextSetInItsProof(t *testing.T) {
	h := newHistory(t)
	block := h.blocks[1].Block
	block.Header = chain.NewHeader(h.fields(1), make([]byte, 64))
	digest := ledger.Epoch{Validators: only(1)}.SetHash()
	votes := []byte("votes")
	decided := light.Verifier(func(light.Trust, chain.Block, []byte) error { return nil })
	for name, c := range map[string]struct {
		proof []byte
		next  []ledger.Validator
		want  error
	}{
		"no change":             {slices.Concat(votes, make([]byte, len(digest))), nil, nil},
		"a change":              {slices.Concat(votes, digest[:]), only(1), nil},
		"a hidden change":       {slices.Concat(votes, digest[:]), nil, light.ErrForged},
		"an invented change":    {slices.Concat(votes, make([]byte, len(digest))), only(1), light.ErrForged},
		"shorter than a digest": {votes, nil, light.ErrForged},
	} {
		_, err := decided.Verify(light.GenesisTrust(h.genesis), light.Certificate{Block: block, Proof: c.proof, Next: c.next})
		require.ErrorIs(t, err, c.want, name)
	}
}
