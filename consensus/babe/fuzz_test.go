package babe

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

// A validator may seal any digest, but its key and the parent leave it only the kind of claim to choose.
func FuzzDigest(f *testing.F) {
	n := newNetwork(f, Params{})
	parent := n.forge(nil, 1)[0]
	good := n.forge(parent, 2)[0]
	author := n.signers[slices.IndexFunc(n.signers, func(s *Signer) bool { return s.key.Public() == Author(good) })]
	valid := good.Proof()[:digestBytes]
	f.Add(valid)
	f.Add(valid[1:])
	for at := 0; at < digestBytes; at += 8 {
		damaged := slices.Clone(valid)
		damaged[at] ^= 0x80
		f.Add(damaged)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		raw = raw[:min(len(raw), 2*digestBytes)]
		seal := n.seal.Sign(author.key, slices.Concat(raw, good.Fields().Content()))
		h := chain.NewHeader(good.Fields(), slices.Concat(raw, seal))
		d := digestOf(h)
		if len(raw) == digestBytes {
			require.Equal(t, raw, d.bytes())
		}
		require.Equal(t, Compare(h, good), -Compare(good, h))
		accepted := n.check(parent, h) == nil
		require.Equal(t, bytes.Equal(raw, valid), accepted && isPrimary(h) == isPrimary(good))
	})
}
