package signing

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
)

func FuzzAttestations(f *testing.F) {
	var validators []ledger.Validator
	var keys []sign.PrivateKey
	for i := range byte(4) {
		keys = append(keys, sign.KeyFromSeed([32]byte{i + 1}))
		validators = append(validators, ledger.Validator{Key: keys[i].Public(), Weight: 1})
	}
	s, block := NewSigners(Attestations(chain.Hash{}), consensus.OneThird, 0, 0, validators), chain.Hash{1}
	held, genuine := s.Attest(keys[0], block), [][]byte{nil}
	for _, key := range keys[1:] {
		genuine = append(genuine, s.Attest(key, block))
	}
	f.Add(slices.Concat(held, genuine[1], genuine[2]))
	f.Add(s.Attest(keys[1], chain.Hash{2}))
	f.Add(held[1:])
	f.Fuzz(func(t *testing.T, offered []byte) {
		useful, _ := s.Verify(block, held, offered)
		require.Contains(t, genuine, useful)
	})
}

func TestProofNeedsTheWitnessWeightInEveryEpoch(t *testing.T) {
	var validators []ledger.Validator
	for i := range byte(11) {
		validators = append(validators, ledger.Validator{Key: sign.KeyFromSeed([32]byte{i + 1}).Public(), Weight: 1})
	}
	fifth := func(total consensus.Weight) consensus.Weight { return (total-1)/5 + 1 }
	for needed, witness := range map[byte]Witness{3: WitnessOf(true, fifth), 4: WitnessOf(false, fifth), 6: WitnessOf(true, consensus.Majority)} {
		s, block := NewSigners(Attestations(chain.Hash{}), witness, 0, 0, validators[:1]).Next(5, validators), chain.Hash{1}
		var proof []byte
		for i := range needed {
			require.ErrorIs(t, s.CheckProof(block, proof), consensus.ErrCertificate)
			proof = append(proof, s.Attest(sign.KeyFromSeed([32]byte{i + 1}), block)...)
		}
		require.NoError(t, s.CheckProof(block, proof))
	}
}
