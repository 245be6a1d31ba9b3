package state

import (
	"crypto/sha256"
	"slices"
	"testing"

	ics23 "github.com/cosmos/ics23/go"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

func prove(t testing.TB, tree Tree, i int) []byte {
	proof, err := tree.Prove(keyOf(i))
	require.NoError(t, err)
	return proof
}

func TestProofs(t *testing.T) {
	for _, n := range []int{0, 1, 2, 3, 16, 17, 300} {
		db := open(t, store.NewMemory(), 1)
		tree := fill(t, db.Empty(), n, "a")
		require.NoError(t, db.Commit(t.Context(), tree, tipAt(1)))
		other := fill(t, tree, 1, "b").Root()
		for i := range n + 100 {
			proof := prove(t, tree, i)
			value, err := Verify(tree.Root(), keyOf(i), proof)
			require.NoError(t, err, "key %d of %d", i, n)
			require.Equal(t, map[bool][]byte{true: []byte("a")}[i < n], value)
			_, err = Verify(other, keyOf(i), proof)
			require.ErrorIs(t, err, ErrProof)
		}
	}
}

func absence(t *testing.T, key []byte, left, right *ics23.ExistenceProof) []byte {
	p := &ics23.NonExistenceProof{Key: key, Left: left, Right: right}
	raw, err := (&ics23.CommitmentProof{Proof: &ics23.CommitmentProof_Nonexist{Nonexist: p}}).Marshal()
	require.NoError(t, err)
	return raw
}

func TestForgedProofs(t *testing.T) {
	tree := fill(t, Tree{}, 40, "a")
	rejected := func(key, proof []byte) {
		t.Helper()
		value, err := Verify(tree.Root(), key, proof)
		require.ErrorIs(t, err, ErrProof)
		require.Nil(t, value)
	}
	rejected(keyOf(1), make([]byte, ProofBytesMax+1))
	for _, i := range []int{1, 99} {
		proof := prove(t, tree, i)
		rejected(keyOf(2), proof)
		for at := range proof {
			forged := slices.Clone(proof)
			forged[at] ^= 1
			rejected(keyOf(i), forged)
			rejected(keyOf(i), proof[:at])
		}
	}
	// Genuine proofs of its neighbours must not hide an entry.
	proofs := make([]*ics23.ExistenceProof, tree.Len()+2)
	for rank := range tree.Len() {
		var err error
		proofs[rank+1], err = tree.proveRank(rank)
		require.NoError(t, err)
	}
	for rank := range tree.Len() {
		key := proofs[rank+1].Key
		rejected(key, absence(t, key, proofs[rank], proofs[rank+2]))
		rejected(key, absence(t, key, proofs[rank], nil))
		rejected(key, absence(t, key, nil, proofs[rank+2]))
	}
}

func TestProofOfATernaryTreeDoesNotPanic(t *testing.T) {
	tree := fill(t, Tree{}, 3, "a")
	e, err := tree.collect(tree.whole())
	require.NoError(t, err)
	inner := slices.Concat([]byte{innerTag}, e[0].hash[:], e[2].hash[:], e[1].hash[:])
	side := func(e *entry, at int) *ics23.ExistenceProof {
		step := &ics23.InnerOp{Hash: ics23.HashOp_SHA256, Prefix: inner[:at], Suffix: inner[at+hashBytes:]}
		return &ics23.ExistenceProof{Key: []byte(e.key), Value: []byte(e.value), Leaf: ics23.SmtSpec.LeafSpec, Path: []*ics23.InnerOp{step}}
	}
	key := []byte(e[1].key)
	_, err = Verify(sha256.Sum256(inner), key, absence(t, key, side(e[0], 1), side(e[2], 1+hashBytes)))
	require.ErrorIs(t, err, ErrProof)
}

func FuzzVerify(f *testing.F) {
	tree := fill(f, Tree{}, 20, "a")
	f.Add(keyOf(1), prove(f, tree, 1))
	f.Add(keyOf(99), prove(f, tree, 99))
	f.Fuzz(func(t *testing.T, key, proof []byte) {
		if got, err := Verify(tree.Root(), key, proof); err == nil {
			want, err := tree.Get(key)
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
	})
}

func TestEitherNeighbourMustBeOfABinaryTree(t *testing.T) {
	tree := fill(t, Tree{}, 40, "a")
	ternary, err := tree.proveRank(0)
	require.NoError(t, err)
	ternary.Path[0].Suffix = append(ternary.Path[0].Suffix, make([]byte, hashBytes)...)
	key := keyOf(99)
	for _, proof := range [][]byte{absence(t, key, ternary, nil), absence(t, key, nil, ternary)} {
		_, err := Verify(tree.Root(), key, proof)
		require.ErrorContains(t, err, "of a binary tree")
	}
}

func TestSizesOfProofsAndTheirKeysAreBounded(t *testing.T) {
	tree := fill(t, Tree{}, 3, "a")
	_, err := tree.Prove(make([]byte, KeyBytesMax+1))
	require.ErrorIs(t, err, ErrLimit)
	proof := prove(t, tree, 1)
	fitting := ProofBytesMax / len(proof) // a repeated message decodes as its last copy
	_, err = Verify(tree.Root(), keyOf(1), slices.Repeat(proof, fitting))
	require.NoError(t, err)
	_, err = Verify(tree.Root(), keyOf(1), slices.Repeat(proof, fitting+1))
	require.ErrorIs(t, err, ErrProof)
	require.ErrorContains(t, err, "limit is")
}
