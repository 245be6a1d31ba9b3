package hosted

import (
	"bytes"
	"io"
	"iter"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

// savedSnapshot returns a block, and its snapshot with the state "state".
func savedSnapshot(t testing.TB) (chain.Block, []byte) {
	block, err := chain.NewBlock(chain.NewHeader(chain.Fields{Slot: 1, BlockNo: 1, BodyHash: chain.HashOf(nil)}, nil), nil)
	require.NoError(t, err)
	state := func() iter.Seq[[]byte] { return slices.Values([][]byte{[]byte("st"), []byte("ate")}) }
	var saved bytes.Buffer
	require.NoError(t, snapshotView{block, state}.Save(t.Context(), &saved))
	return block, saved.Bytes()
}

func TestSnapshotHasTwoLengthsTheBlockAndTheState(t *testing.T) {
	block, saved := savedSnapshot(t)
	lengths := []byte{7: byte(len(block.Bytes())), 15: 5}
	require.Equal(t, slices.Concat(lengths, block.Bytes(), []byte("state")), saved)

	s, err := readSnapshot(bytes.NewReader(saved))
	require.NoError(t, err)
	state, err := io.ReadAll(s.State)
	require.NoError(t, err)
	require.Equal(t, block.Bytes(), s.After.Bytes())
	require.Equal(t, "state", string(state))
	require.EqualValues(t, 5, s.Bytes)
}

func FuzzReadSnapshot(f *testing.F) {
	_, saved := savedSnapshot(f)
	f.Add(saved)
	f.Add(saved[:20])
	f.Add(bytes.Repeat([]byte{0xff}, 16))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if s, err := readSnapshot(bytes.NewReader(raw)); err == nil {
			require.True(t, bytes.HasPrefix(raw[16:], s.After.Bytes()))
		}
	})
}
