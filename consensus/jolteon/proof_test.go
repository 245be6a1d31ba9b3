package jolteon

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
)

// A crashed leader makes some blocks commit as ancestors. The verifier is wrapped to try each real
// certificate with proofs that it does not support.
func TestProofs(t *testing.T) {
	eachVariant(t, func(t *testing.T, v Variant) {
		c := &cluster{}
		c.run(t, v, func(ctx context.Context) {
			require.NoError(t, c.Stop(ctx, 0))
			require.NoError(t, c.Reach(ctx, 8, 1, 2, 3))
		})
		p, longest := newProtocol(v, byWeight), 0
		family := p.family()
		family.VerifyDecision = func(e host.Epoch, d host.Decide, certificate host.Certificate) error {
			path, err := p.proofs.Path(d)
			require.NoError(t, err)
			longest = max(longest, len(path))
			verify := func(path ...block) error {
				return p.verifyDecision(e, p.proofs.Decision(path, host.Citation{}), certificate)
			}
			forged, higher, other := slices.Clone(path), d, d
			forged[0].Body[0]++
			higher.Height++
			other.Bodies = p.proofs.Decision(forged, host.Citation{}).Bodies
			require.Error(t, verify(forged...))
			require.Error(t, p.verifyDecision(e, higher, certificate))
			require.Error(t, p.verifyDecision(e, other, certificate))
			if v != OrderVotes {
				require.ErrorIs(t, verify(path[len(path)-1]), consensus.ErrCertificate, "a QC does not commit its own block")
			}
			return p.verifyDecision(e, d, certificate)
		}
		verifier, err := host.NewVerifier(family, c.configs[1].Cluster, c.configs[1].Verify)
		require.NoError(t, err)
		for _, d := range c.decided {
			check := func(epoch uint64, nodes ...int) error {
				set, err := consensus.NewSet(membersOf(nodes...)...)
				require.NoError(t, err)
				_, err = verifier.Decision(host.Validators{Epoch: epoch, First: 1, Members: set}, slices.Concat(d.Proof, d.Payload))
				return err
			}
			require.NoError(t, check(0, 0, 1, 2, 3))
			require.ErrorIs(t, check(1, 0, 1, 2, 3), host.ErrRefused)
			require.ErrorIs(t, check(0, 0, 1, 2, 3, 4), consensus.ErrCertificate)
		}
		require.True(t, longest > 2 || v == OrderVotes, "no block has committed as an ancestor")
	})
}

func TestProofAcrossAGapIsRefused(t *testing.T) {
	p, e := newProtocol(OrderVotes, byWeight), epochOf(t, 1)
	var pools []wire.Pool
	for _, name := range []string{"proposal", "vote"} {
		pools = append(pools, wire.Pool{Name: name, Slot: wire.CodecOf[uint64](canon.For[uint64]()), Value: wire.CodecOf[block](canon.For[block]())})
	}
	format := wire.NewStandard(chain.Hash{}, "jolteon", pools)
	verifier, err := host.NewVerifier(p.family(), chain.Hash{}, func([]consensus.Claim) []int { return nil })
	require.NoError(t, err)

	body := format.EncodeBody(wire.Body{Height: 1})
	first := p.child(e, genesis(e), 1, chain.HashOf(body))
	for round, want := range map[uint64]error{2: nil, 3: consensus.ErrCertificate} {
		child := p.child(e, first, round, bodyOf(round))
		_, err := verifier.Decision(host.Validators{First: 1, Members: e.Members}, format.EncodeDecision(wire.Decision{
			Height: 1, Bodies: [][]byte{body}, Proof: canon.NewCodec([]block{}).Append(nil, []block{first, child}),
			Facts: []wire.Fact{{Pool: 1, Slot: round, Value: child, Signature: []byte("signature")}},
		}))
		require.ErrorIs(t, err, want)
	}
}

func TestMalformedBlocksAreRefused(t *testing.T) {
	for want, b := range map[string]block{
		"has a block of round 4":      {Round: 4, Height: 1},
		"has a parent of round 5":     {Round: 5, ParentRound: 5, Height: 1},
		"height 0, outside of 1 to 1": {Round: 5},
		"height 4, outside of 1 to 3": {Round: 5, ParentRound: 2, Height: 4},
		"limit is 12":                 {Round: 5, Height: 1, Excluded: exclusions(strings.Repeat("x", 13))},
	} {
		require.ErrorContains(t, checkBlock(epochOf(t, 1, 1, 1, 1), rule.Fact[uint64, block]{Slot: 5, Value: b}), want)
	}
}

func TestUnknownVariantIsRefused(t *testing.T) {
	_, err := Variant(9).Protocol().New(host.Config{})
	require.ErrorIs(t, err, host.ErrConfig)
	require.ErrorContains(t, err, "Variant(9)")
}

// Whatever decodes has one encoding, and admission copes with its headers.
func FuzzProof(f *testing.F) {
	p, e := newProtocol(OrderVotes, byWeight), epochOf(f, 1, 2, 3, 4)
	first := p.child(e, genesis(e), 3, bodyOf(3))
	valid := p.proofs.Decision([]block{first, p.child(e, first, 4, bodyOf(4))}, host.Citation{})
	f.Add(valid.Proof)
	f.Add([]byte{0, 0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, proof []byte) {
		path, err := p.proofs.Path(host.Decide{Height: valid.Height, Bodies: valid.Bodies, Proof: proof})
		if err != nil {
			return
		}
		require.Equal(t, proof, p.proofs.Decision(path, host.Citation{}).Proof)
		for _, b := range path {
			require.Error(t, p.schedule.checkProposal(e, rule.Fact[uint64, block]{Author: 4, Slot: b.Round, Value: b}))
		}
	})
}
